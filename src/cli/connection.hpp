// Which nodes a command connects to, and with which credentials.
#pragma once

#include "base/result.hpp"
#include "client/client.hpp"
#include "client/credentials.hpp"
#include "client/endpoint.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

constexpr std::string_view default_node_url = "http://127.0.0.1:7070";

/// Whom commands ask that do not say it: OURO_NODE, or the usual port here. (Not by CLI11's own
/// means: those let the variable win over --node where commands share a value.)
std::string node_by_default();

/// The flags that accompany --node. An empty one falls back to its environment variable.
struct ConnectionFlags {
  std::string ca_file{};
  std::string token_file{};
  std::string cert_file{};
  std::string key_file{};
  bool node_given = false;  ///< --node was passed.
};

struct Connection {
  std::vector<client::Endpoint> nodes;  ///< At least one.
  client::Credentials credentials;
  std::string token_file;  ///< Empty if the token, if any, is from OURO_TOKEN.
};

/// Parses the node list and reads the token; connects to nothing yet. Nodes without a scheme use
/// https if there is a CA file or a client certificate. So do remote ones if there is a token,
/// which then never crosses a network in the clear unless the user wrote http://.
/// Errors: invalid_argument, which never quotes a secret.
Result<Connection> connect(const std::string& nodes, const ConnectionFlags& flags);

/// A new idempotency key, with which a write can be repeated on another node. Empty if the client
/// has only one node: a key costs the cluster a read.
std::string failover_key(const client::Client& client);

/// Moves the nodes that hang to the end, and returns the number of the others. A single node is not
/// probed. For commands that choose their nodes themselves.
std::size_t move_hung_nodes_last(Connection& connection);

}  // namespace ouro::cli
