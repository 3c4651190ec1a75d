// What do anti-entropy and the copies of a key look like as JSON?
//
// Pure. Nodes are named as people name them.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/repair/desk.hpp"
#include "kv/repair/forensics.hpp"

#include <optional>
#include <string>

namespace ouro::api {

/// One node's own document of GET /v1/anti-entropy.
std::string anti_entropy_json(const kv::RepairStatus& status, const cluster::View& view);

/// GET /v1/debug/key/{bucket}/{key}
std::string key_report_json(const kv::KeyReport& report, const kv::KeyName& name, WallTime as_of,
                            const cluster::View& view,
                            const std::optional<std::string>& member = {});

}  // namespace ouro::api
