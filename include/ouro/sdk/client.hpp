// The entry point of the client library: the nodes of one cluster and the connections to them.
#pragma once

#include <ouro/sdk/bucket.hpp>
#include <ouro/sdk/log.hpp>
#include <ouro/sdk/outcome.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::sdk {

struct ClientOptions {
  /// Comma-separated "host", "host:port" or "https://host:port". A node without a scheme uses TLS
  /// if a CA or certificate is given, or if a token would leave this machine.
  std::string nodes = "127.0.0.1:7070";
  std::string token{};
  // The three files are read for each new connection, so they can be renewed.
  std::string ca_file{};    ///< PEM; the only CAs to trust. Empty: the system's.
  std::string cert_file{};  ///< PEM; a client certificate and its chain.
  std::string key_file{};   ///< Its private key. Empty: the key is in `cert_file`.
  /// Learn the other members, and use them too. Turn it off behind a load balancer.
  bool discover = true;
  /// A call starts no attempt after this time. At most one day.
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  /// How long one node gets before the next one is tried. At most one minute.
  std::chrono::milliseconds attempt_timeout = std::chrono::seconds(5);
  /// In place of `token`. It is read again for each request, so its token can be renewed while the
  /// program runs.
  std::string token_file{};
  Logger log{};  ///< Empty: nothing is logged.
  /// Use the nodes of this region unless all fail. Needs `discover`. Empty: the nearest of the
  /// regions of `nodes`.
  std::string region{};
  /// At most so many requests run at once, besides watches, lock waits and lease renewals. Further
  /// calls wait for their turn, within their timeout.
  std::size_t max_connections = 100;
  /// With `discover`, send each request to a node that has its key, or to the members in turn if
  /// the user lacks the verb `route`. Otherwise, stay with one node until it fails.
  bool routing = true;
};

/// As in the REST API: {{"conflict", "strong"}, {"shards", 4}, {"watch", true}}, or
/// {{"type", "document"}}.
using BucketProperties = std::map<std::string, std::variant<bool, std::int64_t, std::string>>;

/// All calls block. Safe to use from any number of threads; copies share the connections.
/// A forked child opens its own, and can use the client unless another thread was in a call.
class Client {
 public:
  /// Validates the options. The first request makes the first connection.
  static Outcome<Client> open(const ClientOptions& options);

  /// The handle remains valid after the client is destroyed.
  Bucket bucket(std::string name) const { return {transport_, std::move(name)}; }

  /// Creates the bucket unless it is configured already. A configured bucket is not changed; if it
  /// differs in one of `properties`, the call fails with bucket_exists. It may have more `shards`.
  [[nodiscard]] Outcome<Bucket> create_bucket(std::string name,
                                              const BucketProperties& properties = {}) const;

  /// A copy with another timeout, which is clamped to between 1 ms and one day.
  [[nodiscard]] Client with_timeout(std::chrono::milliseconds timeout) const;

  /// Closes the watches and the idle connections of all copies. The client remains usable.
  void close() const;

  /// The URLs of the given and the discovered nodes.
  std::vector<std::string> nodes() const;

 private:
  explicit Client(std::shared_ptr<Transport> transport) : transport_(std::move(transport)) {}

  std::shared_ptr<Transport> transport_;
};

}  // namespace ouro::sdk
