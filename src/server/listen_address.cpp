#include "server/listen_address.hpp"

#include "base/log_value.hpp"
#include "cluster/state/rules.hpp"
#include "net/os/port_check.hpp"
#include "server/tls/tls_settings.hpp"

#include <spdlog/spdlog.h>

#include <utility>

namespace ouro::server {

Status check_listen_ports(const Config& config, const std::string& address) {
  for (const auto& [flag, port] : {std::pair("--http-port", config.node().http_port),
                                   std::pair("--peer-port", config.node().peer_port)})
    if (const Status usable = net::check_port(address, port); !usable)
      return Error{ErrorCode::io, usable.error().message + "; choose another port with " + flag +
                                      ", or check --bind"};
  return {};
}

Result<std::string> resolve_bind(const Config& config) {
  Result<std::string> address = net::listen_address(*config.bind);
  if (!address) return Error{ErrorCode::io, address.error().message + "; check --bind"};
  if (const Status allowed = check_exposure(config, *address); !allowed) return allowed.error();
  if (cluster::is_loopback(*address) && !cluster::is_loopback(*config.bind))
    spdlog::warn(
        R"(msg="bind resolves to a loopback address, which other machines cannot reach" bind={} )"
        R"(address={} fix="set bind to this machine's IP address, or correct /etc/hosts")",
        log_value(*config.bind), *address);
  return address;
}

}  // namespace ouro::server
