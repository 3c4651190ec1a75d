// Saves and restores the position of Db::scrub(). Thread-safe, but waits for a running scrub().
// `db` must come from Db::open().
#pragma once

#include "engine/db.hpp"

#include <cstdint>

namespace ouro::engine {

/// The round has yet to check the table files with numbers between the two. All zero: a new round.
struct ScrubCursor {
  std::uint64_t after = 0;
  std::uint64_t before = 0;

  bool operator==(const ScrubCursor&) const = default;
};

ScrubCursor scrub_cursor(Db& db);

/// Continues at the start of a file. Does nothing if the scrub is at `cursor` already.
void seek_scrub(Db& db, ScrubCursor cursor);

}  // namespace ouro::engine
