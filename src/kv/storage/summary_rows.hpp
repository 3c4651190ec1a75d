// The rows that hold an arc's LogSummary.
//
// They precede the arc's dot log, and are removed with it. The trimmer owns one row. Code that
// copies entries into the log adds another row in the same batch, so that no update is lost, and
// the trimmer merges it into its own.
#pragma once

#include "engine/db.hpp"
#include "kv/model/log_summary.hpp"
#include "kv/model/storage_key.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The trimmer's row in the table `changes`, and the prefix of the others.
std::string summary_key(ArcId arc);

struct StoredSummary {
  LogSummary summary{};  ///< Empty if a row is malformed, which makes older cursors too old.
  std::vector<std::string> keys{};
};
/// Blocking. Without a snapshot, reads the current state.
Result<StoredSummary> read_summary(engine::Db& db, ArcId arc, const engine::Snapshot* snapshot);

/// Replaces the rows of `stored`, unless that would change nothing.
void replace_summary(engine::Batch& batch, ArcId arc, const StoredSummary& stored,
                     const LogSummary& summary);
/// Adds a row for copied entries, unless `encoded` is empty.
void add_summary(engine::Batch& batch, ArcId arc, std::string_view encoded);

}  // namespace ouro::kv
