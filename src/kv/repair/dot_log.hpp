// The dot log as its keeper sees it: which rows are there, and how large are they?
//
// Blocking reads of the engine, each of bounded work, for a lane. No state, no coroutines.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/bucket_tag.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ouro::kv {

struct LoggedRow {
  Dot dot;
  std::uint32_t bytes = 0;
  std::optional<BucketHash> bucket{};  ///< Nothing if its key belongs to another arc.
};
struct LoggedRows {
  std::vector<LoggedRow> rows;
  DotSet rest;  ///< Not looked for yet: ask again with these.
};

/// The rows that the log has of `dots`, at most `rows_max` of them.
Result<LoggedRows> logged_rows(engine::Db& db, ArcId arc, const DotSet& dots, std::size_t rows_max);

struct LoggedWrites {
  DotSet dots;
  bool all = true;  ///< False: a limit was reached, there may be more.
};
struct LoggedLimits {
  std::size_t rows = 0, dots = 0;
};
/// The writes of one key that the arc's log has. Reads the log from its beginning on.
Result<LoggedWrites> logged_writes(engine::Db& db, ArcId arc, std::string_view data_key,
                                   LoggedLimits limits);

/// The oldest of `dots` in the log was written then or earlier; 0: that cannot be told. Looks at
/// the first writes of each run, about `rows_max` in all.
Result<WallTime> oldest_write(engine::Db& db, ArcId arc, const DotSet& dots, std::size_t rows_max);

}  // namespace ouro::kv
