// How does a tool ask an HTTP server something and wait for the answer?
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::net {

/// The default limit of a response's body. Its head may have 64 KiB.
constexpr std::uint64_t http_response_body_max = 64ULL << 20;

/// PEM files for HTTPS. The server's certificate and host name are always verified.
struct HttpClientTls {
  std::string ca_file{};    ///< The only CAs to trust. Empty: the system's.
  std::string cert_file{};  ///< A client certificate, followed by its chain. May be empty.
  std::string key_file{};   ///< Its private key. Empty: the key is in `cert_file`.
};

struct HttpClientRequest {
  std::string method = "GET";
  std::string host = "127.0.0.1";
  std::uint16_t port = 0;
  std::string target = "/";  ///< Path and query, percent-encoded.
  /// Without Host, Content-Length and Connection, which are added.
  std::vector<std::pair<std::string, std::string>> fields;
  std::string body;
  std::chrono::milliseconds timeout = std::chrono::seconds(30);  ///< From connect to last byte.
  std::optional<HttpClientTls> tls{};                            ///< Absent: plain HTTP.
  std::uint64_t response_body_max = http_response_body_max;
  /// How long no byte may be sent or received, checked about once a second. Zero: no such limit.
  std::chrono::milliseconds stall_timeout{};
  /// Called at least about once a second. True ends the request as if its connection had failed.
  std::function<bool()> cancelled{};
  /// Which of addresses_of(host) a new connection goes to, from 1 and cyclically. 0: any.
  unsigned address = 0;
};

struct HttpClientResponse {
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> fields;  ///< Names as sent.
  std::string body;

  /// The first value of a field, by its name in any case; null data if it is absent.
  std::string_view field(std::string_view name) const;
};

/// The numeric addresses of a name, sorted. Empty if it cannot be resolved. Blocks.
std::vector<std::string> addresses_of(const std::string& host);

/// The Host field that is sent with a request.
std::string host_field(const HttpClientRequest& request);

/// A connection that is kept for the next request to the same host and port. One thread at a time.
///
/// Built on libcurl. It sends the target verbatim, follows no redirect, ignores proxy variables and
/// .netrc, and never resends a request other than GET or HEAD.
class HttpClient {
 public:
  HttpClient();
  ~HttpClient();
  HttpClient(HttpClient&&) noexcept;
  HttpClient& operator=(HttpClient&&) noexcept;

  /// Blocks until the answer is there. Errors: invalid_argument (a line break in the request's
  /// strings), unreachable (nobody accepted the connection: nothing was asked), timeout and
  /// connection_lost (the outcome is not known), corruption (the answer is not HTTP), unsupported
  /// (it is too large), untrusted (a certificate was rejected: nothing was asked).
  Result<HttpClientResponse> send(const HttpClientRequest& request);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

/// Whether an error of HttpClient::send() means that a file of HttpClientTls cannot be used.
bool is_tls_file_error(const Error& error);

/// One request on a connection of its own. Errors as above.
Result<HttpClientResponse> fetch(const HttpClientRequest& request);

}  // namespace ouro::net
