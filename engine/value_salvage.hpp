// Removes damaged value files without losing a key.
//
// The table files say which key each unreadable value belongs to. Once all those keys have been
// written again or removed, the rest of the file can be copied, and no reader sees a change.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::engine {

/// The keys of the unreadable values in one file, by the offsets of those values.
using UnreadableValues = std::map<std::uint64_t, std::string>;

struct SalvageStep {
  bool is_value_file = false;  ///< False: it is a table file, or no longer live.
  bool quarantined = false;
  /// Keys whose current value is unreadable. If there are many, successive steps take turns.
  std::vector<std::string> keys{};
};

/// Remembers the unreadable values of one database. One call at a time, on any thread.
class ValueSalvage {
 public:
  static constexpr std::size_t keys_max = 1024;

  /// Call it regularly for each file in Health::damaged. It quarantines the file once neither the
  /// current state nor a snapshot has an unreadable value in it. Blocks. `db` must come from
  /// Db::open().
  Result<SalvageStep> step(Db& db, std::uint64_t file);

 private:
  struct File {
    UnreadableValues values{};
    std::uint64_t next = 0;   // the offset at which the next step begins
    unsigned steps_left = 0;  // until the file is read again
    std::optional<Sequence> replaced_at{};
  };

  std::map<std::uint64_t, File> files_;
};

}  // namespace ouro::engine
