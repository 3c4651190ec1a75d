// The switches for value files. Thread-safe and without I/O. `db` must come from Db::open().
#pragma once

#include "engine/db.hpp"

#include <cstddef>
#include <optional>

namespace ouro::engine {

/// From now on, flushes and compactions move the bodies of values to value files (see
/// TableSpec::split) if they have at least `threshold` bytes: above 0, or nothing for the default.
/// Releases up to 0.4.0 cannot open such a database. The setting is not stored, but a database that
/// has value files opens with the default.
void enable_value_files(Db& db, std::optional<std::size_t> threshold = {});

/// From now on, a new value file gets an LZ4 dictionary if that saves space. Releases up to 0.5.0
/// cannot open such a database. The setting is not stored, but a database that has value files from
/// after this call opens with it.
void enable_value_dictionaries(Db& db);

}  // namespace ouro::engine
