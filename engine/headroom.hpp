// How far a database is from a full disk (reserve.hpp). Thread-safe.
#pragma once

#include "engine/db.hpp"

#include <cstdint>

namespace ouro::engine {

/// The bytes that can be committed before the reserve is in use. Does no I/O and takes no lock.
/// At most INT64_MAX, which is also the result for a database that is not from Db::open().
std::uint64_t headroom_of(const Db& db);

}  // namespace ouro::engine
