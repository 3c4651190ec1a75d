// The counterpart of Maintenance::lend_memory().
#pragma once

#include "engine/db.hpp"

#include <cstddef>

namespace ouro::engine {

/// Adds `bytes` to the caches of `db`, in place of an earlier amount. Thread-safe.
void borrow_memory(Db& db, std::size_t bytes);

}  // namespace ouro::engine
