#include "cli/connection.hpp"

#include "cli/report.hpp"
#include "client/sdk/transport.hpp"
#include "cluster/state/rules.hpp"
#include "net/os/secret_file.hpp"
#include "net/os/this_process.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

namespace ouro::cli {
namespace {

Error bad_connection_flag(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

std::string flag_or_variable(const std::string& flag, const char* variable) {
  return flag.empty() ? net::environment(variable) : flag;
}

/// The token in `text`, which `origin` names in errors.
Result<std::string> parse_bearer_token(std::string_view text, const std::string& origin) {
  constexpr std::string_view blanks = " \t\r\n";
  constexpr std::size_t size_max = 24 << 10;
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
  text = text.substr(0, text.find_last_not_of(blanks) + 1);
  const bool printable = std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
  if (text.empty() || !printable)
    return bad_connection_flag(origin + " must contain one token and nothing else");
  if (text.size() > size_max)
    return bad_connection_flag(origin +
                               " has a token of more than 24 KiB: if it is a JWT, have "
                               "its issuer include fewer groups or claims");
  return std::string(text);
}

Result<std::string> read_token_file(const std::string& path) {
  const Result<std::string> text = net::read_secret_file(path, "token file");
  if (!text) return bad_connection_flag(text.error().message);
  return parse_bearer_token(*text, "the token file " + path);
}

/// Follows a token file that a platform renews. Reading it each time notices every way of replacing
/// it, and costs little next to a request. Thread-safe.
class FollowedToken {
 public:
  FollowedToken(std::string path, std::string token)
      : path_(std::move(path)), token_(std::move(token)) {}

  /// The last valid contents: the file may be missing or empty while it is replaced.
  std::string current() {
    const std::lock_guard lock(mutex_);
    Result<std::string> read = read_token_file(path_);
    const bool was_unusable = std::exchange(unusable_, !read);
    if (read)
      token_ = *std::move(read);
    else if (!was_unusable)
      say("warning: keeping the previous token: " + read.error().message);
    return token_;
  }

 private:
  const std::string path_;
  std::mutex mutex_;
  std::string token_;
  bool unusable_ = false;  // the file, when it was last read
};

/// --token-file, then OURO_TOKEN, then OURO_TOKEN_FILE.
Status load_token(const ConnectionFlags& flags, Connection& connection) {
  const std::string variable = flags.token_file.empty() ? net::environment("OURO_TOKEN") : "";
  if (variable.empty())
    connection.token_file = flag_or_variable(flags.token_file, "OURO_TOKEN_FILE");
  const std::string& path = connection.token_file;
  if (variable.empty() && path.empty()) return {};
  const Result<std::string> token =
      path.empty() ? parse_bearer_token(variable, "OURO_TOKEN") : read_token_file(path);
  if (!token) return token.error();
  connection.credentials.token = *token;
  if (!path.empty())
    connection.credentials.current_token = [file = std::make_shared<FollowedToken>(path, *token)] {
      return file->current();
    };
  return {};
}

Status check_tls_files(const client::Credentials& credentials) {
  const auto& [ca_file, cert_file, key_file, token, current_token] = credentials;
  if (cert_file.empty() && !key_file.empty())
    return bad_connection_flag("--client-key-file needs --client-cert-file");
  Result<std::string> read = std::string();
  if (!ca_file.empty()) read = net::read_credential_file(ca_file, "CA file");
  if (read && !cert_file.empty()) read = net::read_credential_file(cert_file, "client certificate");
  if (read && !cert_file.empty())
    read = net::read_secret_file(key_file.empty() ? cert_file : key_file, "client key");
  return read ? Status() : bad_connection_flag(read.error().message);
}

}  // namespace

std::string node_by_default() {
  const std::string named = net::environment("OURO_NODE");
  return named.empty() ? std::string(default_node_url) : named;
}

Result<Connection> connect(const std::string& nodes, const ConnectionFlags& flags) {
  Connection connection;
  client::Credentials& credentials = connection.credentials;
  credentials.ca_file = flag_or_variable(flags.ca_file, "OURO_CA_FILE");
  credentials.cert_file = flag_or_variable(flags.cert_file, "OURO_CLIENT_CERT_FILE");
  credentials.key_file = flag_or_variable(flags.key_file, "OURO_CLIENT_KEY_FILE");
  if (const Status files = check_tls_files(credentials); !files) return files.error();
  if (const Status token = load_token(flags, connection); !token) return token.error();

  const bool by_default =
      !flags.node_given && nodes == default_node_url && net::environment("OURO_NODE").empty();
  const bool has_tls_files = !credentials.ca_file.empty() || !credentials.cert_file.empty();
  const auto uses_tls = [&](std::string_view host) {
    return has_tls_files || (!credentials.token.empty() && !cluster::is_loopback(host));
  };
  Result<std::vector<client::Endpoint>> endpoints = client::parse_endpoints(nodes, uses_tls);
  if (!endpoints) return endpoints.error();
  connection.nodes = client::with_each_address(*endpoints);
  if (by_default) connection.nodes.front().tls = has_tls_files;
  return connection;
}

std::string failover_key(const client::Client& client) {
  return client.transport().nodes().size() > 1 ? sdk::new_idempotency_key() : "";
}

std::size_t move_hung_nodes_last(Connection& connection) {
  std::vector<client::Endpoint>& nodes = connection.nodes;
  if (nodes.size() == 1) return 1;
  sdk::Transport transport(nodes, connection.credentials);
  const auto hung = std::ranges::stable_partition(nodes, [&](const client::Endpoint& node) {
    return transport.probe(node) != sdk::Transport::Liveness::hangs;
  });
  return nodes.size() - hung.size();
}

}  // namespace ouro::cli
