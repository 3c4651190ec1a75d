#include "net/http/http_client.hpp"

#include <curl/curl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <system_error>

namespace ouro::net {
namespace {

constexpr std::size_t response_head_max = 256 << 10;
constexpr const char* bad_ca_file = "cannot use the CA file: ";
constexpr const char* bad_certificate_file = "cannot use the client certificate: ";

/// The state of one request, shared with libcurl's callbacks.
struct Transfer {
  const HttpClientRequest& request;
  HttpClientResponse response{};
  std::size_t head_size = 0;
  bool head_complete = false;
  bool too_large = false;
  bool sent = false;  ///< From here on the server may have received the request.
  bool stalled = false;
  std::uint64_t progress = 0;  ///< Grows with each byte that is sent or received.
  std::chrono::steady_clock::time_point progressed = std::chrono::steady_clock::now();
};

// The installed client library has this file but not the server's parser, so it checks by itself.
bool is_http_token(std::string_view text) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!#$%&'*+-.^_`|~";
  return !text.empty() && text.find_first_not_of(allowed) == text.npos;
}

bool has_control_byte(std::string_view text) {
  return std::ranges::any_of(text,
                             [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; });
}

bool is_read(const HttpClientRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

std::string_view without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

std::size_t on_head_line(const char* data, std::size_t, std::size_t size, void* state) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  HttpClientResponse& response = transfer.response;
  transfer.head_size += size;
  transfer.too_large = transfer.head_size > response_head_max;
  if (transfer.too_large) return 0;
  if (transfer.head_complete) return size;  // a trailer
  const std::string_view line = without_blanks({data, size});
  if (line.starts_with("HTTP/")) {
    const std::string_view status = line.substr(line.find(' ') + 1);
    response = {};
    std::from_chars(status.data(), status.data() + status.size(), response.status);
  } else if (line.empty()) {
    transfer.head_complete = response.status / 100 != 1 || response.status == 101;
  } else if (const std::size_t colon = line.find(':'); colon != line.npos) {
    response.fields.emplace_back(line.substr(0, colon), without_blanks(line.substr(colon + 1)));
  }
  return size;
}

std::size_t on_body_bytes(const char* data, std::size_t, std::size_t size, void* state) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  transfer.too_large = transfer.response.body.size() + size > transfer.request.response_body_max;
  if (transfer.too_large) return 0;
  transfer.response.body.append(data, size);
  return size;
}

/// Called before each attempt. libcurl resends a request whose reused connection died, and has no
/// option against it, so the second attempt at a write is aborted here.
int on_connected(void* state, char*, char*, int, int) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  const bool again = std::exchange(transfer.sent, true);
  return again && !is_read(transfer.request) ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

/// Aborts a transfer that is cancelled or has stalled. libcurl's own low-speed limit averages over
/// several seconds, so it would not fire at the stated time.
int on_progress(void* state, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  if (transfer.request.cancelled && transfer.request.cancelled()) return 1;
  if (transfer.request.stall_timeout.count() <= 0) return 0;
  const auto now = std::chrono::steady_clock::now();
  const std::uint64_t progress = static_cast<std::uint64_t>(received + sent) + transfer.head_size;
  if (std::exchange(transfer.progress, progress) != progress) transfer.progressed = now;
  transfer.stalled = now - transfer.progressed >= transfer.request.stall_timeout;
  return transfer.stalled ? 1 : 0;
}

/// libcurl counts a byte as sent when the kernel takes it. Without this limit the kernel takes
/// megabytes at once, and a slow upload looks stalled while they drain.
int limit_unsent_bytes(void*, curl_socket_t socket, curlsocktype) {
  constexpr int unsent_max = 32 << 10;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max);
  return CURL_SOCKOPT_OK;
}

/// How long the connection may be idle after `response`. Later, a NAT may have dropped it silently.
std::chrono::seconds idle_limit_of(const HttpClientResponse& response) {
  constexpr unsigned seconds_max = 55;  // what a node announces; many proxies close after 60
  constexpr std::string_view parameter = "timeout=";
  const std::string_view announced = response.field("Keep-Alive");
  unsigned seconds = seconds_max;
  if (const std::size_t at = announced.find(parameter); at != announced.npos)
    std::from_chars(announced.data() + at + parameter.size(), announced.data() + announced.size(),
                    seconds);
  return std::chrono::seconds(std::min(seconds, seconds_max));
}

std::string bracketed(const std::string& host) {
  return host.find(':') != host.npos ? "[" + host + "]" : host;
}

std::string origin_of(const HttpClientRequest& request) {
  return (request.tls ? "https://" : "http://") + bracketed(request.host) + ":" +
         std::to_string(request.port);
}

Error failure(const HttpClientRequest& request, ErrorCode code, const std::string& what) {
  return Error{code, request.method + " " + origin_of(request) + request.target + ": " + what};
}

bool is_clean(const HttpClientRequest& request) {
  for (const auto& [name, value] : request.fields)
    if (!is_http_token(name) || has_control_byte(value)) return false;
  // These would make libcurl read another host out of the URL.
  const bool plain_host = !has_control_byte(request.host) &&
                          request.host.find_first_of("/?#@[]\\ \t") == std::string::npos;
  return is_http_token(request.method) && plain_host && !request.target.empty() &&
         !has_control_byte(request.target) &&
         request.target.find_first_of(" \t") == std::string::npos;
}

/// The request's header lines, and the removal of those that libcurl adds by itself.
class HeaderList {
 public:
  explicit HeaderList(const HttpClientRequest& request) {
    add("Host: " + host_field(request));
    for (const auto& [name, value] : request.fields)
      add(std::string(name).append(without_blanks(value).empty() ? ";" : ": ").append(value));
    for (const char* const unwanted : {"Accept:", "Content-Type:", "Expect:"}) add(unwanted);
  }
  ~HeaderList() { curl_slist_free_all(lines_); }
  HeaderList(const HeaderList&) = delete;
  HeaderList& operator=(const HeaderList&) = delete;

  curl_slist* get() const { return lines_; }

 private:
  void add(const std::string& line) {
    if (curl_slist* const longer = curl_slist_append(lines_, line.c_str())) lines_ = longer;
  }

  curl_slist* lines_ = nullptr;
};

/// In TLS 1.3 a server rejects a client certificate after the client's handshake has finished, so
/// libcurl reports a failed read. Only OpenSSL's text names the alert.
bool is_certificate_alert(std::string_view detail) {
  return detail.find("alert") != detail.npos &&
         (detail.find("certificate") != detail.npos || detail.find("unknown ca") != detail.npos);
}

/// Why a request failed of which nothing was sent.
Error failure_before_sending(const HttpClientRequest& request, CURLcode code,
                             const std::string& detail) {
  switch (code) {
    case CURLE_PEER_FAILED_VERIFICATION:
      return failure(request, ErrorCode::untrusted,
                     "cannot verify the server's certificate: " + detail);
    case CURLE_SSL_CACERT_BADFILE:
      return failure(request, ErrorCode::invalid_argument, bad_ca_file + detail);
    case CURLE_SSL_CERTPROBLEM:
      return failure(request, ErrorCode::invalid_argument, bad_certificate_file + detail);
    case CURLE_SSL_CONNECT_ERROR:
      return failure(request, ErrorCode::unreachable,
                     "the TLS handshake failed (does this port serve HTTPS?): " + detail);
    case CURLE_OPERATION_TIMEDOUT:
      return failure(request, ErrorCode::unreachable, "the connection attempt timed out");
    default:
      return failure(request, ErrorCode::unreachable, "cannot connect: " + detail);
  }
}

Error failure_of(const Transfer& transfer, CURLcode code, const std::string& detail) {
  const HttpClientRequest& request = transfer.request;
  if (transfer.head_size == 0 && is_certificate_alert(detail))
    return failure(request, ErrorCode::untrusted,
                   "the server does not accept the client certificate: " + detail);
  if (!transfer.sent)
    return failure_before_sending(request, transfer.stalled ? CURLE_OPERATION_TIMEDOUT : code,
                                  detail);
  if (transfer.stalled)
    return failure(request, ErrorCode::timeout,
                   "no progress for " + std::to_string(request.stall_timeout.count()) + " ms");
  if (transfer.too_large || code == CURLE_FILESIZE_EXCEEDED)
    return failure(request, ErrorCode::unsupported, "the response is too large");
  if (code == CURLE_OPERATION_TIMEDOUT)
    return failure(request, ErrorCode::timeout, "timed out waiting for a response");
  if (code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY)
    return failure(request, ErrorCode::corruption, "the response is not HTTP/1.1: " + detail);
  const bool closed = code == CURLE_OK || code == CURLE_ABORTED_BY_CALLBACK;
  return failure(
      request, ErrorCode::connection_lost,
      "the connection was lost before the response: " + (closed ? "end of file" : detail));
}

}  // namespace

std::vector<std::string> addresses_of(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  std::set<std::string> addresses;
  for (std::array<char, NI_MAXHOST> text{}; found != nullptr; found = found->ai_next)
    if (::getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0)
      addresses.emplace(text.data());
  return {addresses.begin(), addresses.end()};
}

std::string host_field(const HttpClientRequest& request) {
  const bool usual = request.port == (request.tls ? 443 : 80);
  return bracketed(request.host) + (usual ? "" : ":" + std::to_string(request.port));
}

std::string_view HttpClientResponse::field(std::string_view name) const {
  for (const auto& [field_name, value] : fields)
    if (field_name.size() == name.size() &&
        curl_strnequal(field_name.data(), name.data(), name.size()) != 0)
      return value;
  return {};
}

class HttpClient::Impl {
 public:
  Impl() = default;
  ~Impl() { curl_easy_cleanup(handle_); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result<HttpClientResponse> send(const HttpClientRequest& request) {
    static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
    if (handle_ == nullptr && initialized == CURLE_OK) handle_ = curl_easy_init();
    if (handle_ == nullptr) return failure(request, ErrorCode::unreachable, "cannot start libcurl");
    Transfer transfer{request};
    const HeaderList headers(request);
    rejected_ = CURLE_OK;
    detail_.front() = '\0';
    set_connection(request);
    set_request(request, headers);
    set_callbacks(transfer);
    if (request.tls) set_tls(*request.tls);
    const CURLcode code = rejected_ == CURLE_OK ? curl_easy_perform(handle_) : rejected_;
    const std::string detail = code == CURLE_OK ? "" : detail_of(code);
    curl_easy_reset(handle_);  // drops the pointers to this request and keeps the connection
    if (code != CURLE_OK || !transfer.head_complete) return failure_of(transfer, code, detail);
    idle_since_ = std::chrono::system_clock::now();
    idle_limit_ = idle_limit_of(transfer.response);
    return std::move(transfer.response);
  }

  /// An idle connection is readable once the server has closed it. libcurl takes a pending TLS
  /// close_notify for a sign of life, and a write on such a connection has an unknown outcome.
  bool is_connected() const {
    if (std::chrono::abs(std::chrono::system_clock::now() - idle_since_) >= idle_limit_)
      return false;
    curl_socket_t socket = CURL_SOCKET_BAD;
    curl_easy_getinfo(handle_, CURLINFO_ACTIVESOCKET, &socket);
    pollfd idle{socket, POLLIN, 0};
    return socket != CURL_SOCKET_BAD && ::poll(&idle, 1, 0) == 0;
  }

 private:
  /// A request is not sent if libcurl rejects any option, because most of them are safeguards.
  template <class Value>
  void set(CURLoption option, Value value) {
    const CURLcode code = curl_easy_setopt(handle_, option, value);
    if (code != CURLE_OK) rejected_ = code;
  }

  void set_connection(const HttpClientRequest& request) {
    std::string url = origin_of(request);
    if (const std::size_t zone = url.find('%'); zone != url.npos) url.insert(zone + 1, "25");
    set(CURLOPT_URL, url.c_str());
    set(CURLOPT_PROXY, "");
    set(CURLOPT_NETRC, long{CURL_NETRC_IGNORED});
    set(CURLOPT_FOLLOWLOCATION, 0L);
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_MAXCONNECTS, 1L);
    const bool connects = !is_connected();
    set(CURLOPT_FRESH_CONNECT, connects ? 1L : 0L);
    if (connects || request.address == 0) choose_address(request);
    set(CURLOPT_CONNECT_TO, connect_to_.get());
    set(CURLOPT_TIMEOUT_MS, std::max<long>(request.timeout.count(), 1));
    // This timer also wakes libcurl once it is connected, so on_progress() notices a server that
    // never responds at the stated time, instead of up to a second later.
    if (request.stall_timeout.count() > 0)
      set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.stall_timeout.count()));
  }

  /// The name is resolved for each connection, because its addresses can change.
  void choose_address(const HttpClientRequest& request) {
    connect_to_.reset();
    if (request.address == 0) return;
    const std::vector<std::string> addresses = addresses_of(request.host);
    if (addresses.empty()) return;  // libcurl reports why
    const std::string& address = addresses[(request.address - 1) % addresses.size()];
    connect_to_.reset(curl_slist_append(nullptr, ("::" + bracketed(address) + ":").c_str()));
  }

  void set_request(const HttpClientRequest& request, const HeaderList& headers) {
    set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    set(CURLOPT_REQUEST_TARGET, request.target.c_str());  // verbatim: ".." is part of a key
    set(CURLOPT_HTTPHEADER, headers.get());
    if (request.method == "HEAD") return set(CURLOPT_NOBODY, 1L);
    set(CURLOPT_MAXFILESIZE_LARGE, static_cast<curl_off_t>(request.response_body_max));
    const bool has_body =
        request.method == "PUT" || request.method == "POST" || request.method == "PATCH";
    if (request.body.empty() && !has_body) return;
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    set(CURLOPT_POSTFIELDS, request.body.data());
  }

  void set_callbacks(Transfer& transfer) {
    set(CURLOPT_ERRORBUFFER, detail_.data());
    set(CURLOPT_HEADERFUNCTION, on_head_line);
    set(CURLOPT_HEADERDATA, &transfer);
    set(CURLOPT_WRITEFUNCTION, on_body_bytes);
    set(CURLOPT_WRITEDATA, &transfer);
    set(CURLOPT_PREREQFUNCTION, on_connected);
    set(CURLOPT_PREREQDATA, &transfer);
    const bool detects_stalls = transfer.request.stall_timeout.count() > 0;
    if (!detects_stalls && !transfer.request.cancelled) return;
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_XFERINFOFUNCTION, on_progress);
    set(CURLOPT_XFERINFODATA, &transfer);
    if (detects_stalls) set(CURLOPT_SOCKOPTFUNCTION, limit_unsent_bytes);
  }

  void set_tls(const HttpClientTls& tls) {
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    set(CURLOPT_SSL_VERIFYPEER, 1L);
    set(CURLOPT_SSL_VERIFYHOST, 2L);
    set(CURLOPT_SSL_SESSIONID_CACHE, 0L);  // a resumed session verifies no certificate
    if (!tls.ca_file.empty()) {
      set(CURLOPT_CAINFO, tls.ca_file.c_str());
      set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));  // or the system's CAs stay trusted
      set(CURLOPT_CA_CACHE_TIMEOUT, 0L);                       // the file may be replaced
    }
    if (tls.cert_file.empty()) return;
    set(CURLOPT_SSLCERT, tls.cert_file.c_str());
    set(CURLOPT_SSLKEY, (tls.key_file.empty() ? tls.cert_file : tls.key_file).c_str());
    set(CURLOPT_KEYPASSWD, "");  // an encrypted key fails instead of prompting
  }

  std::string detail_of(CURLcode code) const {
    long system_error = 0;
    curl_easy_getinfo(handle_, CURLINFO_OS_ERRNO, &system_error);
    if (code == CURLE_COULDNT_CONNECT && system_error != 0)
      return std::generic_category().message(static_cast<int>(system_error));
    return detail_.front() != '\0' ? detail_.data() : curl_easy_strerror(code);
  }

  CURL* handle_ = nullptr;
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> connect_to_{nullptr, curl_slist_free_all};
  // Wall time, because the steady clock stops while the machine is suspended.
  std::chrono::system_clock::time_point idle_since_{};
  std::chrono::seconds idle_limit_{};
  CURLcode rejected_ = CURLE_OK;
  std::array<char, CURL_ERROR_SIZE> detail_{};
};

HttpClient::HttpClient() : impl_(std::make_unique<Impl>()) {}
HttpClient::~HttpClient() = default;
HttpClient::HttpClient(HttpClient&&) noexcept = default;
HttpClient& HttpClient::operator=(HttpClient&&) noexcept = default;

Result<HttpClientResponse> HttpClient::send(const HttpClientRequest& request) {
  if (!is_clean(request))
    return Error{ErrorCode::invalid_argument,
                 "the request's method, host, target or fields have a character that HTTP does not "
                 "allow there"};
  return impl_->send(request);
}

bool is_tls_file_error(const Error& error) {
  return error.code == ErrorCode::invalid_argument &&
         (error.message.find(bad_ca_file) != std::string::npos ||
          error.message.find(bad_certificate_file) != std::string::npos);
}

Result<HttpClientResponse> fetch(const HttpClientRequest& request) {
  HttpClient connection;
  return connection.send(request);
}

}  // namespace ouro::net
