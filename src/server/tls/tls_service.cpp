#include "server/tls/tls_service.hpp"

#include "net/os/secret_file.hpp"
#include "net/tls/certificate_coverage.hpp"
#include "net/tls/tls_endpoint.hpp"
#include "server/tls/tls_settings.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace ouro::server {
namespace {

constexpr std::chrono::seconds tls_poll_interval{1};

Status read_pem(const std::string& setting, const std::string& path, net::PemFile& into) {
  if (path.empty()) return {};
  Result<std::string> text = setting.ends_with("_key_file")
                                 ? net::read_secret_file(path, setting)
                                 : net::read_credential_file(path, setting);
  if (!text) return text.error();
  into = {setting + " " + path, *std::move(text)};
  return {};
}

Result<net::TlsMaterial> read_tls_material(const Config& config, net::TlsUse use) {
  const bool own = use == net::TlsUse::peer && !config.peer_cert_file.empty();
  net::TlsMaterial material;
  material.peer_san = config.peer_san;
  Status read = read_pem(own ? "peer_cert_file" : "tls_cert_file",
                         own ? config.peer_cert_file : config.tls_cert_file, material.certificate);
  if (read)
    read = read_pem(own ? "peer_key_file" : "tls_key_file",
                    own ? config.peer_key_file : config.tls_key_file, material.key);
  if (read) read = read_pem("client_ca_file", config.client_ca_file, material.client_ca);
  if (read) read = read_pem("peer_ca_file", config.peer_ca_file, material.peer_ca);
  if (!read) return read.error();
  return material;
}

std::string identifiers_json(const std::vector<std::string>& identifiers) {
  return identifiers.empty() ? "[]" : fmt::format(R"(["{}"])", fmt::join(identifiers, R"(",")"));
}

TlsService::ClientHosts hosts_after(const TlsService::ClientHosts& before,
                                    const std::vector<std::string>& hosts,
                                    const net::PemFile& certificate) {
  TlsService::ClientHosts after;
  for (const std::string& host : hosts) {
    if (std::ranges::count(after.covered, host) > 0) continue;
    const bool covers = net::covers_host(certificate, host);
    if (!covers && std::ranges::count(before.covered, host) == 0) continue;
    after.covered.push_back(host);
    if (!covers) after.dropped.push_back(host);
  }
  return after;
}

/// The credentials of one port.
class TlsPort {
 public:
  TlsPort(net::TlsUse use, TlsMode mode) : use_(use), mode_(mode) {}

  net::TlsEndpoint* endpoint() const { return endpoint_.get(); }
  /// For the thread that calls load().
  const net::TlsMaterial& material() const { return in_use_; }
  const RepeatedFailure& failures() const { return failures_; }

  /// Puts the files to use if they differ from those in use.
  Status load(const Config& config) {
    if (mode_ == TlsMode::off) return {};
    Result<net::TlsMaterial> material = read_tls_material(config, use_);
    if (!material) return material.error();
    if (*material == in_use_) return {};
    const auto context = net::TlsContext::create(use_, *material);
    if (!context) return context.error();
    in_use_ = *std::move(material);
    spdlog::info(R"(msg="TLS credentials loaded" port={} required={} key={})", name(),
                 mode_ == TlsMode::required, (*context)->key());
    if (endpoint_)
      endpoint_->replace(*context);
    else
      endpoint_ = std::make_unique<net::TlsEndpoint>(*context, mode_ == TlsMode::required,
                                                     failure_logger());
    return {};
  }

  void add_certificates(std::vector<Resources::Certificate>& all) const {
    if (!endpoint_) return;
    const std::shared_ptr<const net::TlsContext> context = endpoint_->context();
    const net::Validity own = context->certificate_validity();
    all.push_back({name(), own.not_before, own.not_after});
    if (const std::optional<net::Validity> ca = context->ca_validity())
      all.push_back(
          {use_ == net::TlsUse::http ? "client_ca" : "peer_ca", ca->not_before, ca->not_after});
  }

 private:
  const char* name() const { return use_ == net::TlsUse::http ? "http" : "peer"; }

  net::TlsEndpoint::FailureObserver failure_logger() {
    return [this, port = name()](const std::string& address, const std::string& why) {
      if (use_ == net::TlsUse::peer) failures_.note(why, std::chrono::steady_clock::now());
      spdlog::warn(R"(msg="TLS handshake with {} failed" address={} why={:?})",
                   std::string_view(port) == "http" ? "a client" : "a node", address, why);
    };
  }

  const net::TlsUse use_;
  const TlsMode mode_;
  net::TlsMaterial in_use_;
  RepeatedFailure failures_{std::chrono::seconds(15)};  // nodes retry every few seconds
  std::unique_ptr<net::TlsEndpoint> endpoint_;          // set by the first load()
};

}  // namespace

struct TlsService::Impl {
  explicit Impl(const Config& given)
      : config(given),
        http(net::TlsUse::http, http_tls_mode(given)),
        peers(net::TlsUse::peer, peer_tls_mode(given)),
        http_names(given.http_names) {}

  Status load() {
    const std::lock_guard loading(load_mutex);
    const net::PemFile for_clients = http.material().certificate;
    const net::TlsMaterial for_nodes = peers.material();
    const Status for_http = http.load(config);
    const Status for_peers = peers.load(config);
    const std::lock_guard lock(mutex);
    if (peers.material() != for_nodes) trust = net::peer_trust_of(peers.material());
    if (std::exchange(names_changed, false) || http.material().certificate != for_clients) {
      std::vector<std::string> all = http_names;
      all.insert(all.begin(), config.node().host);
      hosts = hosts_after(hosts, all, http.material().certificate);
    }
    return for_http ? for_peers : for_http;
  }

  // An error counts when it is seen twice in a row: files are often replaced one after the other.
  void watch() {
    std::string previous;
    std::unique_lock lock(mutex);
    while (!wake.wait_for(lock, tls_poll_interval, [this] { return stopping; })) {
      lock.unlock();
      const Status loaded = load();
      const std::string error = loaded ? std::string() : loaded.error().message;
      const bool repeated = std::exchange(previous, error) == error;
      lock.lock();
      if (error == reload_error || (!error.empty() && !repeated)) continue;
      reload_error = error;
      if (!error.empty())
        spdlog::error(R"(msg="cannot reload TLS credentials; the previous ones stay" why={:?})",
                      error);
    }
  }

  const Config config;
  TlsPort http, peers;
  std::mutex load_mutex;  // for load(); taken before `mutex`
  std::mutex mutex;       // for the next six
  bool stopping = false;
  std::string reload_error;
  net::PeerTrust trust;
  ClientHosts hosts;
  std::vector<std::string> http_names;
  bool names_changed = false;
  std::condition_variable wake;
  std::thread watcher;
};

Result<std::unique_ptr<TlsService>> TlsService::open(const Config& config) {
  auto impl = std::make_unique<Impl>(config);
  if (const Status loaded = impl->load(); !loaded) return loaded.error();
  if (impl->http.endpoint() != nullptr || impl->peers.endpoint() != nullptr)
    impl->watcher = std::thread(&Impl::watch, impl.get());
  return std::unique_ptr<TlsService>(new TlsService(std::move(impl)));
}

TlsService::TlsService(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

TlsService::~TlsService() {
  {
    const std::lock_guard lock(impl_->mutex);
    impl_->stopping = true;
  }
  impl_->wake.notify_one();
  if (impl_->watcher.joinable()) impl_->watcher.join();
}

Status TlsService::reload() { return impl_->load(); }

net::TlsEndpoint* TlsService::http() const { return impl_->http.endpoint(); }
net::TlsEndpoint* TlsService::peers() const { return impl_->peers.endpoint(); }

std::optional<std::string> TlsService::failing_peer_handshakes(RepeatedFailure::Time now) const {
  return impl_->peers.failures().lasting(now);
}

std::string TlsService::trust_document() const {
  const std::lock_guard lock(impl_->mutex);
  return fmt::format(R"({{"signers":{},"trusted":{}}})", identifiers_json(impl_->trust.signers),
                     identifiers_json(impl_->trust.trusted));
}

TlsService::ClientHosts TlsService::client_hosts() const {
  const std::lock_guard lock(impl_->mutex);
  return impl_->hosts;
}

void TlsService::set_http_names(std::vector<std::string> names) {
  const std::lock_guard lock(impl_->mutex);
  impl_->http_names = std::move(names);
  impl_->names_changed = true;
}

Resources::Tls TlsService::report() const {
  Resources::Tls tls;
  impl_->http.add_certificates(tls.certificates);
  impl_->peers.add_certificates(tls.certificates);
  if (const net::TlsEndpoint* const endpoint = http()) {
    tls.http_handshakes_failed = endpoint->failures();
    tls.plain_http_connections = endpoint->plain_connections();
  }
  if (const net::TlsEndpoint* const endpoint = peers()) {
    tls.peer_handshakes_failed = endpoint->failures();
    tls.plain_peer_connections = endpoint->plain_connections();
  }
  const std::lock_guard lock(impl_->mutex);
  tls.reload_error = impl_->reload_error;
  return tls;
}

}  // namespace ouro::server
