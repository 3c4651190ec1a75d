// The CA, tokens and keys of `ouro demo --secure`, kept beside the nodes' directories.
#pragma once

#include "base/result.hpp"
#include "client/credentials.hpp"
#include "server/config.hpp"
#include "server/tls/security_directory.hpp"

#include <string>

namespace ouro::cli {

/// A demo is secure once this is initialized: its data cannot be read without the keys.
server::SecurityDirectory demo_security(const std::string& dir);

/// Creates what is missing: the CA, the admin token, the master key and each node's certificate.
Status prepare_demo_security(const std::string& dir, const cluster::Settings& settings);

/// The CA and the admin token; empty if the demo is not secure.
Result<client::Credentials> demo_credentials(const std::string& dir);

}  // namespace ouro::cli
