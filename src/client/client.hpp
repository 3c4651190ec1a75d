// How does a program use the database? A small blocking client over HTTP.
#pragma once

#include "base/result.hpp"
#include "client/credentials.hpp"
#include "client/endpoint.hpp"
#include "net/http/http_client.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::sdk {
class Transport;
}  // namespace ouro::sdk

namespace ouro::client {

/// What may be said with a request for a key. Absent: the bucket's defaults.
struct Options {
  std::optional<unsigned> r;
  std::optional<unsigned> w;
  std::string consistency;  ///< "one", "quorum", "all" or "strict", in place of r and w.
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  std::optional<std::string> context;        ///< Of an earlier answer; for writes.
  std::optional<std::string> content_type;   ///< For put.
  std::optional<std::uint64_t> ttl_seconds;  ///< For put: so long the value stays.
  /// More header fields for put and remove, such as If-Match.
  std::vector<std::pair<std::string, std::string>> fields{};
  std::string scope{};  ///< "local", "global" or "each"; empty: the bucket's.
};

/// What a node answered.
struct Answer {
  unsigned status = 0;
  std::string body;
  std::string content_type;
  std::string context;   ///< For the next write of this key.
  std::string etag;      ///< With its quotes.
  std::string replicas;  ///< "2/3"
  // Of problems:
  std::string code;
  std::string detail;
  bool retryable = false;
  bool indeterminate = false;
  std::vector<std::pair<std::string, std::string>> fields{};  ///< All header fields.

  /// The first value of a header field, by its name in any case; null data if it is absent.
  std::string_view field(std::string_view name) const;
  bool ok() const { return status >= 200 && status < 300; }
};

/// Asks the first node; another one when it cannot be reached or says that it did nothing and that
/// a retry may help, or when it hangs. A write whose outcome is not known is never repeated. Copies
/// share their connections. Thread-safe.
///
/// Errors: unreachable (no node could be reached: nothing was done); connection_lost and timeout
/// (for writes, the outcome is not known); corruption (not an answer of Ouro); untrusted (a
/// certificate was rejected: nothing was done).
class Client {
 public:
  /// `nodes` are at least one.
  explicit Client(std::vector<Endpoint> nodes) : Client(std::move(nodes), Credentials()) {}
  /// The credentials go to these nodes only: the client follows no redirect.
  Client(std::vector<Endpoint> nodes, Credentials credentials);

  Result<Answer> get(std::string_view bucket, std::string_view key, const Options& options);
  Result<Answer> put(std::string_view bucket, std::string_view key, std::string value,
                     const Options& options);
  Result<Answer> remove(std::string_view bucket, std::string_view key, const Options& options);

  /// The JSON of a GET of any other path, such as /v1/ring.
  Result<Answer> fetch(const std::string& target, std::chrono::milliseconds timeout);

  /// Any other request; `fields` are the names and values of header fields.
  Result<Answer> send(const std::string& method, const std::string& target, std::string body,
                      std::vector<std::pair<std::string, std::string>> fields,
                      std::chrono::milliseconds timeout);

  /// The answer to a POST of a JSON document, such as to /v1/cluster/stage.
  Result<Answer> post(const std::string& target, std::string document,
                      std::chrono::milliseconds timeout);

  /// For Ouro's own commands; the header of this class is not installed.
  sdk::Transport& transport() const { return *transport_; }

 private:
  std::shared_ptr<sdk::Transport> transport_;
};

/// "/v1/kv/cities/lisbon?w=2": the target of a request for a key. The timeout is named only when it
/// is not the default.
std::string key_target(std::string_view bucket, std::string_view key, const Options& options);

/// "/v1/ring/locate/cities/lisbon"
std::string locate_target(std::string_view bucket, std::string_view key);

}  // namespace ouro::client
