#include "backup/store/s3_store.hpp"

#include "backup/format/envelope.hpp"
#include "backup/store/credential_cache.hpp"
#include "backup/store/s3_failure.hpp"
#include "backup/store/s3_xml.hpp"
#include "base/base64.hpp"
#include "client/sdk/node_pool.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <utility>

namespace ouro::backup {
namespace {

using namespace std::chrono_literals;

/// For locks and deletes. It is short so that a hung request leaves time to renew a lock.
constexpr std::chrono::milliseconds small_request_timeout = 15s;
/// Ends a transfer that never stalls but hardly moves.
constexpr std::chrono::milliseconds transfer_timeout = 1h;
constexpr std::size_t small_body_max = 4096;
/// Each timeout doubles the stall timeout of a call's next attempt, so that a slow server works.
constexpr unsigned stall_doublings_max = 4;
constexpr std::size_t failed_calls_max = 1024;

WallTime signing_time() {
  return static_cast<WallTime>(std::chrono::system_clock::now().time_since_epoch() / 1us);
}

/// The value of Content-MD5. Object Lock requires a checksum, and this is the one that all servers
/// accept. Empty if OpenSSL is configured without MD5.
std::string content_md5(std::string_view bytes) {
  std::array<char, 16> digest{};
  if (EVP_Q_digest(nullptr, "MD5", "-fips", bytes.data(), bytes.size(),
                   reinterpret_cast<unsigned char*>(digest.data()), nullptr) != 1)
    return {};
  return encode_base64({digest.data(), digest.size()}, Base64::standard);
}

client::Endpoint server_of(const net::HttpClientRequest& request) {
  return {request.host, request.port, request.tls.has_value()};
}

/// A request before it is addressed and signed.
struct S3Call {
  std::string_view method;
  std::string name{};                          ///< Of the object. Empty for a listing.
  std::map<std::string, std::string> query{};  ///< Of a listing.
  std::string_view body{};
  bool if_absent = false;  ///< Of a PUT.
};

/// The consecutive transient failures of one call.
struct FailedCall {
  unsigned attempts = 0;
  unsigned timeouts = 0;
  std::string last_error{};
};

class S3Store final : public ObjectStore {
 public:
  S3Store(std::string url, const AwsConfig& config, std::pair<S3Location, S3Credentials> first,
          Environment& environment)
      : url_(std::move(url)),
        settings_(config.settings),
        prefix_(first.first.prefix),
        environment_(environment),
        credentials_(config.credentials, std::move(first.second), signing_time(), environment),
        pool_({server_of(first.first.origin)}),
        location_(std::move(first.first)) {}

  Result<std::string> get(const std::string& name) override { return send({"GET", name}); }

  Status put(const std::string& name, const std::string& bytes) override {
    const Result<std::string> response = send({"PUT", name, {}, bytes});
    return response ? Status() : response.error();
  }

  Status put_if_absent(const std::string& name, const std::string& bytes) override {
    const Result<std::string> response = send({"PUT", name, {}, bytes, true});
    return response ? Status() : response.error();
  }

  Status remove(const std::string& name) override {
    const Result<std::string> response = send({"DELETE", name});
    return response || response.error().code == ErrorCode::not_found ? Status() : response.error();
  }

  Result<ObjectListing> list(const std::string& folder, const std::string& next) override {
    const std::string prefix = prefix_ + folder;
    S3Call call{"GET", "", {{"list-type", "2"}, {"prefix", prefix}}};
    if (!next.empty()) call.query.emplace("continuation-token", next);
    const Result<std::string> response = send(call);
    if (!response) return response.error();
    Result<ObjectListing> listing = parse_s3_listing(*response);
    if (!listing || (!next.empty() && listing->next == next))
      return Error{
          ErrorCode::io,
          "cannot list " + prefix + ": the endpoint does not return a valid ListObjectsV2 result"};
    std::erase_if(listing->objects,
                  [&](const StoredObject& object) { return !object.name.starts_with(prefix); });
    for (StoredObject& object : listing->objects) object.name.erase(0, prefix_.size());
    return listing;
  }

 private:
  Result<std::string> send(const S3Call& call) {
    const std::string key = std::string(call.method) + canonical_target(call.name, call.query);
    std::unique_lock lock(mutex_);
    auto earlier = failed_.extract(key);
    lock.unlock();
    FailedCall failed = earlier ? std::move(earlier.mapped()) : FailedCall();
    if (++failed.attempts > 1)
      environment_.notify(
          fmt::format("warning: {}; retrying (attempt {})", failed.last_error, failed.attempts));
    Result<std::string> result = exchange(
        call, settings_.stall_timeout * (1 << std::min(failed.timeouts, stall_doublings_max)));
    if (result || !is_transient(result.error())) return result;
    failed.last_error = result.error().message;
    if (result.error().code == ErrorCode::timeout) ++failed.timeouts;
    lock.lock();
    if (failed_.size() == failed_calls_max) failed_.clear();
    failed_.emplace(key, std::move(failed));
    return result;
  }

  Result<std::string> exchange(const S3Call& call, std::chrono::seconds stall_timeout) {
    for (bool moved = false, renewed = false;;) {
      const S3Location where = location();
      const S3Credentials credentials = credentials_.get(signing_time());
      net::HttpClientRequest request = request_for(call, where);
      request.stall_timeout = stall_timeout;
      sign_request(request, credentials, where.region, signing_time());
      sdk::NodePool::Connection connection = pool_.take_connection(server_of(request), false);
      Result<net::HttpClientResponse> response = connection.http->send(request);
      pool_.return_connection(server_of(request), std::move(connection));
      // Corruption means a damaged object to the callers, and a garbled response is not one.
      if (!response && response.error().code == ErrorCode::corruption)
        return Error{ErrorCode::io, response.error().message};
      // A CA file that has worked before is being replaced. Each new connection reads it.
      if (!response && authenticated_ && net::is_tls_file_error(response.error()))
        return Error{ErrorCode::unreachable, response.error().message};
      if (!response) return response.error();
      if (response->status == 200 || response->status == 204) {
        authenticated_ = true;
        return std::move(response->body);
      }
      S3Failure failure = diagnose_s3_failure(request, where.region, *response);
      if (!failure.region.empty() && !std::exchange(moved, true) && move_to(failure.region))
        continue;
      if (!failure.stale_credentials || !credentials_.renewable()) return failure.error;
      if (!std::exchange(renewed, true)) {
        const Result<bool> replaced = credentials_.replace(credentials, signing_time());
        if (replaced && *replaced) continue;
        if (!replaced)
          failure.error.message += "; cannot renew the credentials: " + replaced.error().message;
      }
      // This source has worked before, so its next credentials may only be late.
      if (authenticated_) failure.error.code = ErrorCode::busy;
      return failure.error;
    }
  }

  net::HttpClientRequest request_for(const S3Call& call, const S3Location& where) const {
    net::HttpClientRequest request = where.origin;
    request.method = call.method;
    std::string path = where.bucket_path;
    if (!call.name.empty() || where.virtual_hosted) path += '/';
    if (!call.name.empty()) path += prefix_ + call.name;
    request.target = canonical_target(path, call.query);
    const bool small =
        call.method == "GET" ? call.name.starts_with("locks/") : call.body.size() <= small_body_max;
    request.timeout = small ? small_request_timeout : transfer_timeout;
    if (call.method == "GET" && !call.name.empty()) request.response_body_max = object_size_max;
    if (call.method != "PUT") return request;
    request.body = call.body;
    request.fields = {{"content-type", "application/octet-stream"},
                      {"content-md5", content_md5(call.body)},
                      {"if-none-match", call.if_absent ? "*" : ""},
                      {"x-amz-server-side-encryption", settings_.encryption},
                      {"x-amz-server-side-encryption-aws-kms-key-id", settings_.kms_key}};
    std::erase_if(request.fields, [](const auto& field) { return field.second.empty(); });
    return request;
  }

  S3Location location() {
    const std::lock_guard lock(mutex_);
    return location_;
  }

  /// Signs all further requests for `region`. The host follows from the settings alone: a
  /// configured endpoint stays, and Amazon's stays within its domain.
  bool move_to(const std::string& region) {
    if (settings_.endpoint.empty() && amazon_domain(region) != amazon_domain(settings_.region))
      return false;
    S3Settings settings = settings_;
    settings.region = region;
    Result<S3Location> moved = parse_s3_location(url_, settings);
    if (!moved) return false;
    const std::lock_guard lock(mutex_);
    if (location_.region != region)
      environment_.notify(fmt::format("the bucket is in region {}, not {}; continuing there",
                                      region, location_.region));
    location_ = *std::move(moved);
    return true;
  }

  const std::string url_;
  const S3Settings settings_;
  const std::string prefix_;
  Environment& environment_;
  CredentialCache credentials_;
  sdk::NodePool pool_;
  std::atomic<bool> authenticated_ = false;

  std::mutex mutex_;  // guards the rest
  S3Location location_;
  std::map<std::string, FailedCall> failed_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> open_s3_store(const std::string& url, const AwsConfig& config,
                                                   Environment& environment) {
  Result<S3Location> location = parse_s3_location(url, config.settings);
  if (!location) return location.error();
  std::string failure;
  Result<S3Credentials> credentials = with_retries(environment, [&] {
    if (!failure.empty()) environment.notify("warning: " + failure + "; retrying");
    Result<S3Credentials> loaded = config.credentials.load();
    if (!loaded) failure = loaded.error().message;
    return loaded;
  });
  if (!credentials) return credentials.error();
  return std::unique_ptr<ObjectStore>(std::make_unique<S3Store>(
      url, config, std::pair(*std::move(location), *std::move(credentials)), environment));
}

}  // namespace ouro::backup
