// The decisions of a backup's range read. Pure code.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/backup/backup_source.hpp"
#include "kv/backup/bucket_selection.hpp"
#include "kv/scan/coverage.hpp"
#include "kv/scan/merge_pages.hpp"
#include "kv/scan/page.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

/// How many of `replicas` must respond in each region: the bucket's read quorum, raised to a
/// majority if that is needed to overlap its write quorum. The quorums of a bucket with the scope
/// `global` are not regional, so it needs a majority of each region.
ScanQuorums backup_quorums(const cluster::View& view, const cluster::BucketProperties& bucket,
                           std::span<const NodeId> replicas);

/// What the nodes returned for a few consecutive arcs.
struct RangeWindow {
  std::vector<ring::Arc> arcs;
  std::uint32_t arc_count = 0;
  std::string end;  ///< Every response is complete before this data key. Empty: no bound.
  std::map<ArcId, std::vector<ArcPage>> pages{};  ///< Each family has its own clocks.
  std::set<std::string> skipped{};                ///< Returned data keys of other buckets.
  std::map<ArcId, std::size_t> replica_pages{};  ///< How many of the last `pages` are not of hints.
  bool only_pending = false;                     ///< See RangeRead::pending.
  std::map<ring::Arc, std::vector<MergedKey>> merged{};  ///< The results of keys().

  /// Whether some of the arc lies before `end`.
  bool reaches(ring::Arc arc) const;
  /// Lowers `end` to that of the first arc.
  void keep_first_arc();
  /// Adds a response, and lowers `end` if it stops early. False if it does not fit `asked`.
  /// A request for hints names each arc once, in any family.
  bool add(const std::vector<ArcId>& asked, Page page, bool from_replica,
           const BucketSelection& selection);
  /// The merged keys of an arc, in order. No response may be added afterwards.
  std::vector<MergedKey>& keys(ring::Arc arc, const BucketSelection& selection);
};

/// The position of a range read, and the size of its next step. It travels in the cursor.
class RangeWalk {
 public:
  /// Error invalid_argument for a cursor that this class did not write.
  static Result<RangeWalk> resume(const RangeRead& request);

  bool done() const { return done_; }
  /// The next data key to read.
  const std::string& position() const { return position_; }
  /// The most keys that one node should return in the next step.
  std::size_t keys() const { return keys_; }
  /// Whether every node must return values, not just one replica of each arc.
  bool all_values() const { return all_values_; }
  /// Empty once the walk is done.
  std::string cursor() const;
  ring::Token token() const;

  RangeWindow next_window(const BucketSelection& selection) const;

  struct Output {
    WallTime now = 0;
    std::size_t keys_left = 0;
    std::map<std::size_t, std::string> records{};  ///< By BucketSelection::Bucket::index.
    std::size_t bytes = 0;                         ///< Of all records.
    std::uint64_t fence_birth = 0;                 ///< As in RangeRead.
  };
  /// Merges the window into records and moves behind them. It stops at a key whose value no
  /// response included, and the next step then asks all nodes for values. Error corruption.
  Status advance(RangeWindow window, const BucketSelection& selection, Output& output);

 private:
  void move_to(std::string position);

  std::string position_;
  std::string end_;  // of the range; empty: the end of the ring
  std::size_t width_ = 8;
  std::size_t keys_ = 1024;
  bool all_values_ = false;
  bool done_ = false;
};

/// Appends the backup record of a key that was read with its records, as a GET would show it. False
/// if it is deleted or expired.
Result<bool> append_shown(const MergedKey& key, const cluster::BucketProperties& bucket,
                          WallTime now, std::string& records);

/// A page takes no further key once it has this many bytes.
constexpr std::size_t record_page_size = std::size_t{4} << 20;

}  // namespace ouro::kv
