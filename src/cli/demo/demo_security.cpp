#include "cli/demo/demo_security.hpp"

#include "net/os/secret_file.hpp"

namespace ouro::cli {

server::SecurityDirectory demo_security(const std::string& dir) {
  return server::SecurityDirectory(dir + "/security");
}

Status prepare_demo_security(const std::string& dir, const cluster::Settings& settings) {
  const server::SecurityDirectory security = demo_security(dir);
  Status prepared;
  if (!security.is_initialized()) prepared = security.initialize(server::ca_lifetime_default);
  for (const cluster::Node& node : settings.nodes)
    if (prepared && !security.has_node(node.name))
      prepared = security.issue_node(node.name, {node.host}, server::certificate_lifetime_default);
  return prepared;
}

Result<client::Credentials> demo_credentials(const std::string& dir) {
  const server::SecurityDirectory security = demo_security(dir);
  client::Credentials credentials;
  if (!security.is_initialized()) return credentials;
  const Result<std::string> token =
      net::read_secret_file(security.file(server::security_files::admin_token), "admin token file");
  if (!token) return token.error();
  credentials.ca_file = security.file(server::security_files::ca_certificate);
  credentials.token = token->substr(0, token->find_first_of("\r\n"));
  return credentials;
}

}  // namespace ouro::cli
