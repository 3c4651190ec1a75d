// Accounts for the dead entries that scans step over, so that their removal pays for itself.
//
// Like LevelDB's seek-triggered compaction: a file is due for a rewrite once scans have wasted
// about as much work on its key range as the rewrite would take.
#pragma once

#include "engine/options.hpp"
#include "engine/version/read_state.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::engine {

/// Shared by all scans of a database.
struct ScanWaste {
  std::atomic<std::uint64_t> in_memtables{0};
  std::atomic<bool> cleanup_wanted{false};
};

/// Counts for one scan, and charges the files and memtables in its range when it is destroyed.
/// Borrows its arguments.
class DeadEntryCounter {
 public:
  DeadEntryCounter(ScanWaste& waste, const ReadState& state, TableId table, const TableSpec& spec)
      : waste_(waste), state_(state), spec_(spec), table_(table) {}
  ~DeadEntryCounter();
  DeadEntryCounter(const DeadEntryCounter&) = delete;
  DeadEntryCounter& operator=(const DeadEntryCounter&) = delete;

  void skipped_tombstone(std::string_view key) {
    if (++tombstones_ % interval == 0) count(key);
  }
  /// The caller of the scan has to skip an entry that TableSpec::may_drop would remove.
  void returned(const Entry& entry) {
    if (++returned_ % interval == 0 && spec_.may_drop && spec_.may_drop(entry.key, entry.value))
      count(entry.key);
  }

 private:
  /// Only every so many entries are examined, so short scans cost nothing.
  static constexpr std::uint64_t interval = 128;

  void count(std::string_view key);

  ScanWaste& waste_;
  const ReadState& state_;
  const TableSpec& spec_;
  TableId table_;
  std::uint64_t tombstones_ = 0, returned_ = 0, dead_ = 0;
  std::string smallest_, largest_;
};

}  // namespace ouro::engine
