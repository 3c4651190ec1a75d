// The stored mark of how far the keys of dropped buckets have been removed.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "runtime/task.hpp"

#include <cstdint>

namespace ouro::kv {

/// All keys of buckets that were dropped up to this generation are gone.
Result<std::uint64_t> swept_up_to(engine::Db& db);

/// Durably sets the mark.
Task<Status> record_swept(engine::Db& db, std::uint64_t generation);

}  // namespace ouro::kv
