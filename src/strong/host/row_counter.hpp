// Keeps the size of a shard replica up to date, at a cost that depends on its changes.
//
// The log does not say what a change replaces. So the counter notes the rows that entries change,
// and later looks up their former sizes in an engine snapshot, away from the path of the writes.
// The rows that existed before it are scanned once, a chunk at a time.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "raft/types.hpp"
#include "strong/host/shard_format.hpp"
#include "strong/report.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

struct RowTotals {
  std::uint64_t bytes = 0;  ///< Of all rows, as a snapshot stream sends them.
  ShardContents contents{};
};

/// Counts the rows in one slot. For use on the host's loop, except for Update::run().
class RowCounter {
 public:
  /// The most memory for noted changes. Beyond it the counter gives up.
  static constexpr std::size_t pending_bytes_max = std::size_t{32} << 20;
  static constexpr std::size_t chunk_bytes = std::size_t{256} << 10;

  struct Parts {
    engine::Db* db = nullptr;
    ShardId id{};
    RowSlot slot = 0;
    /// See client_bytes() in strong/factory.hpp.
    std::optional<std::uint64_t> (*client_bytes)(std::string_view, std::string_view) = nullptr;
    bool has_tables = false;  ///< Count::groups is wanted.
  };
  /// The totals of the rows before `next`, or of all if `complete`, after entry `index`.
  struct Count {
    RowTotals totals{};
    raft::Index index = 0;
    std::string next{};
    bool complete = false;
    GroupSizes groups{};  ///< None is empty. The bytes of an index are those of its rows.
  };

 private:
  struct Change {
    raft::Index index = 0;
    std::string key;
    RowTotals size;  // zero if the row was removed
  };

 public:
  /// Brings the count up to the engine's state at begin_update(). It owns what it uses.
  class Update {
   public:
    /// Does a bounded part of the work, and returns whether it is done. Blocks.
    Result<bool> run();

   private:
    friend class RowCounter;
    Status select_changes();
    void replace_row(std::string_view key, const RowTotals& before, const RowTotals& after);
    Status scan_chunk(const Rows& rows);

    Parts parts_;
    Count count_;
    std::shared_ptr<const engine::Snapshot> before_, after_;
    std::vector<Change> changes_;
    std::vector<Change> later_;  // not in `after_`
    bool selected_ = false;
    bool scans_ = false;
  };

  /// Entries up to `staged` were given to the engine already.
  RowCounter(const Parts& parts, raft::Index staged) : parts_(parts), noted_(staged) {
    count_.index = staged;
  }

  const Count& count() const { return count_; }

  /// Call it before the entries are given to the engine; it ignores those that it has seen. False
  /// if the counter has given up and must be discarded.
  [[nodiscard]] bool note(std::span<const raft::Entry> entries);

  /// Null if there is nothing to do. `visible` is an entry that reads see. With `scan`, the update
  /// also adds a chunk to an incomplete count. One at a time; discard the counter if it fails.
  std::shared_ptr<Update> begin_update(raft::Index visible, bool scan);
  void end_update(Update& update);

 private:
  Parts parts_;
  Count count_;
  raft::Index noted_;
  /// The state that `count_` describes. Null if no later entry is noted, so that an idle shard
  /// holds back no compaction.
  std::shared_ptr<const engine::Snapshot> counted_;
  std::vector<Change> pending_;  // in the order of the log
  std::size_t pending_bytes_ = 0;
};

}  // namespace ouro::strong
