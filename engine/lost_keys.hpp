// Tells which keys a quarantine would remove, or revert to an older version.
//
// Both functions read the disk, because a quarantine does not copy from caches. Thread-safe and
// blocking. `db` must come from Db::open().
#pragma once

#include "engine/maintenance.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::engine {

/// Whether the newest version of `key` may be in an unreadable part of the damaged file.
bool is_lost(Db& db, const Damage& damage, std::string_view key);

/// A lost key that is `wanted` and has a put in a readable table block. Only the caller can know
/// about other lost keys. Reads all table blocks in `damage.lost`, which must be set.
Result<std::optional<std::string>> find_lost_key(
    Db& db, const Damage& damage, const std::function<bool(std::string_view)>& wanted);

}  // namespace ouro::engine
