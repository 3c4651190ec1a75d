// Translates the settings of the process into those of its node.
#pragma once

#include "node/config.hpp"
#include "server/config.hpp"

namespace ouro::server {

/// `config` must have passed settle_config().
node::NodeConfig node_config(const Config& config);

}  // namespace ouro::server
