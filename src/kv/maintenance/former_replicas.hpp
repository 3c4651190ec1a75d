// Reads and writes the replicas of a bucket's former generation, which clients cannot address.
#pragma once

#include "base/lane.hpp"
#include "base/published.hpp"
#include "engine/db.hpp"
#include "kv/hints/hint_service.hpp"
#include "kv/maintenance/former_wire.hpp"
#include "kv/request.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::kv {

/// The arcs in which some member may still have keys of a former generation.
struct UndrainedArcs {
  std::uint32_t arc_count = 0;
  cluster::ArcBitmap arcs{};
};

/// What a node has learned since its start. Buckets are identified by their current generation.
/// The first loop writes it, and any thread reads it.
struct FormerProgress {
  /// This node has passed a sync barrier since all buckets up to this one were configured.
  std::atomic<std::uint64_t> synced = 0;
  Published<SyncedArcs> pass;
  /// A bucket without an entry may have keys in all arcs.
  Published<std::map<std::uint64_t, UndrainedArcs>> undrained;
};

/// The location of a key in the former generation of its bucket.
struct FormerKey {
  FormerKey(std::shared_ptr<const cluster::View> in, KeyName of);

  /// The key that records when this one was last deleted. Its name is a hash, because the former
  /// generation may be stored in regions that the bucket excludes.
  [[nodiscard]] FormerKey tombstone() const;
  [[nodiscard]] bool is_tombstone() const;
  /// In the order of the preference list, without lost nodes.
  [[nodiscard]] std::vector<NodeId> owners() const;

  std::shared_ptr<const cluster::View> view;
  KeyName name;
  ArcId arc;
  std::string data_key;
};

/// For use on one data loop. Borrows its parts. Arguments must outlive the tasks.
class FormerReplicas {
 public:
  struct Parts {
    HintCollaborators with;
    engine::Db& db;
    Lane& lane;  ///< Blocking reads.
    FormerProgress& progress;
  };
  explicit FormerReplicas(Parts parts) : parts_(parts) {}

  struct Merged {
    Object object{};
    DotSet seen{};
    std::vector<NodeId> silent{};  ///< The owners that were wanted and have not responded.
  };
  /// Merges the copies of the reachable owners; with `local`, only those in this node's region.
  Task<Merged> read(const FormerKey& key, bool local, Instant deadline);
  /// See FormerEdit. Tries one owner after another. Error unreachable if none is available.
  Task<Status> edit(const FormerKey& key, DotSet removed, Instant deadline,
                    std::uint64_t request = 0);
  Task<Result<FormerNames>> list(NodeId node, FormerList order, Instant deadline);

  /// To a FormerEdit or a FormerList.
  Task<Message> answer(Message request, Instant deadline);

 private:
  Task<Result<FormerNames>> list_here(FormerList order);
  Task<Status> edit_here(FormerEdit order, Instant deadline);

  Parts parts_;
};

}  // namespace ouro::kv
