// What does this node keep of a key for nodes that were away?
#pragma once

#include "base/lane.hpp"
#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/hints/hint_wire.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/object.hpp"
#include "runtime/deadline.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

/// The hints of a key merged: what a replica that got them, and nothing else, would hold.
struct KeptObject {
  Object object;
  DotSet context;  ///< What is in it and not live is dead for this key.
};

/// Some rows added up, by target.
struct HintCount {
  struct Sum {
    std::uint64_t hints = 0;
    std::uint64_t bytes = 0;
    WallTime oldest = 0;
  };
  std::map<NodeId, Sum> targets;
  std::string next;  ///< Where to go on; empty: that was all.
};

/// Some rows of one target.
struct HintPage {
  std::vector<HintRow> rows;  ///< By arcs, and in each in the order in which they were written.
  std::string next;           ///< Where to go on.
};

/// Reads the table `hints`; safe to use from every loop. Clients wait for what `reads` does, nobody
/// for what is done on `bulk`.
class HintReader {
 public:
  HintReader(engine::Db& db, Lane& reads, Lane& bulk) : db_(db), reads_(reads), bulk_(bulk) {}

  /// Of the hints kept for any of `targets`. Error timeout as soon as the deadline passes.
  Task<Result<KeptObject>> of_key(std::vector<NodeId> targets, std::string data_key,
                                  Deadline deadline);

  /// The value of one row; nothing if there is none. read_cached() fails with would_block instead
  /// of waiting for the disk.
  Result<std::optional<SharedBytes>> read_cached(const std::string& key) const;
  Task<Result<std::optional<SharedBytes>>> read(std::string key);

  /// The next rows of a target from `start` on, up to about `bytes`; none: there are no more. The
  /// view tells the arcs.
  Task<Result<HintPage>> page(NodeId target, std::string start, std::size_t bytes,
                              std::shared_ptr<const cluster::View> view);

  /// Adds up, from `start` on, a part of the rows of targets whose id modulo `of` is `part`.
  Task<Result<HintCount>> count(std::shared_ptr<const engine::Snapshot> at, std::string start,
                                std::size_t part, std::size_t of);

  /// Those of `arcs` that have a hint for any target. With `stray_on`, only hints count that are
  /// outside the arcs which that node is assigned to.
  Task<Result<cluster::ArcBitmap>> hinted_arcs(std::shared_ptr<const cluster::View> view,
                                               cluster::ArcBitmap arcs, NodeId stray_on = {});

  /// So many hints more (or fewer) may be in the table: reads look only while there are any. Told
  /// before a hint is written and after it is gone.
  void changed(std::int64_t by) { kept_.fetch_add(by); }
  void changed(NodeId target, std::int64_t by);  ///< The same, of those for one node.
  void resized(std::int64_t by) { bytes_.fetch_add(by); }
  /// The size of all hints on this node, as reported to resized().
  std::uint64_t bytes() const { return static_cast<std::uint64_t>(bytes_.load()); }
  /// Whether there may be any. Who tells others that there is none has made sure that none comes.
  bool any() const { return kept_.load() > 0; }
  /// Counts a hint that is about to be stored. Call it while changed() makes any() true.
  void note_arrival() { arrivals_.fetch_add(1); }
  [[nodiscard]] std::uint64_t arrivals() const { return arrivals_.load(); }
  /// Whether some of them are for `target`: until it has them its answers may be old ones.
  bool keeps_for(NodeId target) const;

 private:
  struct Merged;

  Result<KeptObject> find(const std::vector<NodeId>& targets, const std::string& data_key) const;
  Status merge_last(const std::string& run, const std::string& data_key, Merged& merged) const;

  engine::Db& db_;
  Lane& reads_;
  Lane& bulk_;
  std::atomic<std::int64_t> kept_ = 0;
  std::atomic<std::int64_t> bytes_ = 0;
  std::atomic<std::uint64_t> arrivals_ = 0;
  mutable std::mutex targets_mutex_;
  std::map<NodeId, std::int64_t> targets_;  // none with 0
  Semaphore disk_queue_{lane_queue_max};
};

}  // namespace ouro::kv
