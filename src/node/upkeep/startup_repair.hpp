// Opens a node's databases, and repairs corrupt ones if other members can restore their content.
//
// The repair is the one of `ouro engine repair`. It keeps the replaced files in lost/, which makes
// the node forget its Raft promises (repaired_meta.hpp) or rebuild its arcs
// (kv/rebuild/refill.hpp).
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"
#include "node/config.hpp"

#include <functional>
#include <memory>

namespace ouro::node {

struct Storage;

using OpenDatabase = std::function<Result<std::unique_ptr<engine::Db>>()>;

struct DatabaseOpeners {
  OpenDatabase meta;
  OpenDatabase data;
};

/// Sets `storage.meta` and `storage.data`. If a database that cannot be opened is the only copy,
/// nothing is changed and the error names the repair command.
Status open_or_repair(Storage& storage, FileSystem& files, const NodeConfig& config,
                      const DatabaseOpeners& open);

}  // namespace ouro::node
