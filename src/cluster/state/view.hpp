// What a node knows of the cluster: one immutable value per epoch.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/feature_level.hpp"
#include "cluster/state/shared_map.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "ring/preference_table.hpp"
#include "ring/ring.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {

/// A member and how to reach it.
struct Node {
  NodeId id{};
  std::string name;  ///< What people call it, such as "n1"; unique.
  std::string host;  ///< Where both of its ports are, as other members and clients reach it.
  std::uint16_t http_port = 0;
  std::uint16_t peer_port = 0;
  std::string zone;
  std::uint32_t weight = 1;
  bool lost = false;  ///< Given up for good, and still in the ring.
};

/// What becomes of writes that did not know of each other.
enum class Conflicts : std::uint8_t {
  siblings,  ///< All are kept until a write says that it replaces them.
  lww,       ///< The latest by (stamp, dot) is kept; what is discarded is counted.
  strong,    ///< There are none: Raft shards order all writes. Needs feature level 2.
};

/// What a bucket's keys hold. All but `value` merge concurrent writes by themselves, and need
/// feature level 3.
enum class BucketType : std::uint8_t { value, document, counter, set };

constexpr std::string_view name(BucketType type) {
  switch (type) {
    case BucketType::document:
      return "document";
    case BucketType::counter:
      return "counter";
    case BucketType::set:
      return "set";
    default:
      return "value";
  }
}

/// What a replica must have done before it says that it has a write.
enum class Durability : std::uint8_t {
  disk,    ///< Synced: it survives loss of power.
  os,      ///< Handed to the system: it survives the end of the process.
  memory,  ///< Taken in: it is gone when the process ends abruptly.
};

/// How a bucket keeps its keys.
struct BucketProperties {
  unsigned n = 3;   ///< Replicas of a key.
  unsigned r = 0;   ///< That must agree on a read; 0: a majority of those there are.
  unsigned w = 0;   ///< That must have a write, or a hint for them; 0: a majority.
  unsigned pr = 0;  ///< How many of r must be primaries.
  unsigned pw = 0;  ///< How many of w must be primaries.
  Conflicts conflicts = Conflicts::siblings;
  Durability durability = Durability::disk;
  bool sloppy = true;             ///< Other nodes may stand in for unreachable primaries.
  bool require_context = false;   ///< A write of a key that exists must say what it replaces.
  bool watch = false;             ///< Its changes can be followed.
  std::uint64_t ttl_seconds = 0;  ///< Of writes that name none; 0: they stay.
  unsigned siblings_max = 64;     ///< Concurrent values; a client's write beyond is refused.
  std::uint64_t value_max = std::uint64_t{8} << 20;  ///< Bytes.
  std::uint64_t generation =
      1;                    ///< A bucket dropped and made again gets another: see storage keys.
  std::string placement;    ///< The delimiter of ring::placement_part; empty: the whole key.
  unsigned own_family = 0;  ///< 0: that of all buckets with as many replicas.
  /// The generation in which it went by the defaults, if it left that while a node was silent: keys
  /// may still turn up there (kv/repair/former_keys.hpp). 0: none.
  std::uint64_t former = 0;
  unsigned shards = 0;  ///< Of a strong bucket; 0 for all others.
  BucketType type = BucketType::value;

  /// Whose owners and clocks it shares: see families.hpp.
  unsigned family() const { return own_family != 0 ? own_family : n; }
  bool operator==(const BucketProperties&) const = default;
};

/// Whether keys are stored in the same places and the same form. If not, an empty bucket that
/// changes from one to the other begins a new generation.
inline bool same_place(const BucketProperties& a, const BucketProperties& b) {
  return a.n == b.n && a.placement == b.placement && a.type == b.type;
}

/// How far an arc has come on its way from the owners of before a change to those after it. A list
/// comes from the whole table of before or the whole table of after: a walk over a half-changed one
/// would meet nodes that have no data.
enum class ArcPhase : std::uint8_t {
  before,      ///< The list is the old one.
  write_both,  ///< Reads ask the old list; writes go to both and need a quorum of each.
  read_new,    ///< Reads ask the new list; writes as before.
  after,       ///< The list is the new one.
};

/// Who holds an arc for the buckets of one family. Primaries first; views of the View that gave
/// them.
struct Replicas {
  std::span<const NodeId> reads;  ///< Whose quorum a read needs.
  std::span<const NodeId>
      writes;                     ///< Whose quorum a write needs. The same but for order and phase.
  std::span<const NodeId> joint;  ///< Whose quorum a write needs too; empty: nobody's.

  bool contains(NodeId node) const;
};

/// A bucket whose quorums or replicas are being changed.
struct BucketChange {
  std::string name;             ///< Empty: the defaults, for all buckets that go by them.
  BucketProperties properties;  ///< Those that will be in force when the change is over.

  bool operator==(const BucketChange&) const = default;
};

/// How a bucket's keys in one arc are read and written now.
struct Terms {
  const BucketProperties& now;    ///< Whose quorums Replicas::reads and writes need.
  const BucketProperties& joint;  ///< Whose quorums Replicas::joint needs.
};

/// The name under which one boot keeps its shares of counters (kv/model/types/counter.hpp). A slot
/// gets a new holder only after the previous one was closed, so slots are as few as unclosed boots.
struct CounterSlot {
  std::uint32_t number = 0;
  NodeId node{};  ///< The holder.
  Boot boot = 0;
  Epoch since = 0;         ///< When the holder got it. Greater for each holder.
  NodeId previous_node{};  ///< The holder before; 0 if there was none.
  Boot previous_boot = 0;

  bool operator==(const CounterSlot&) const = default;
};

/// What a View is made of.
struct ViewParts {
  std::uint64_t cluster = 0;    ///< The cluster's id: nodes of different ones never talk.
  std::uint64_t hash_seed = 0;  ///< Of tokens; the same for the cluster's whole life.
  ring::Ring ring;              ///< Who owns the arcs. Its epoch() is the view's.
  std::vector<Node> nodes;      ///< All members, also those that own nothing. Sorted by id.
  BucketProperties defaults;    ///< Of a bucket that was never configured.
  SharedMap<BucketProperties> buckets = {};
  /// What `buckets` follows from, with `defaults`; null: from more than one map. See view_of().
  std::shared_ptr<const void> buckets_of = {};
  /// While a change runs: who will own the arcs (as many), and how far each has come.
  std::optional<ring::Ring> target = {};
  std::vector<ArcPhase> phases = {};
  std::vector<Epoch> changed_at = {};  ///< By arc; empty: none ever changed.
  /// With `target`, if the change is a bucket's.
  std::optional<BucketChange> bucket_change = {};
  /// If it is that of the defaults: the names in `buckets` that go by them.
  std::set<std::string, std::less<>> by_defaults = {};
  std::uint32_t feature_level = feature_level_min;
  SharedMap<StrongBucket> strong = {};
  /// Of the boot that each member has registered last, if that has one.
  std::map<NodeId, CounterSlot> counter_slots = {};
};

/// The state of the cluster at one epoch. Immutable, shared by all loops of a node.
class View {
 public:
  /// Walking the tables is most of the work of making a view: where `previous` has equal tables its
  /// lists are taken over.
  explicit View(ViewParts parts, const View* previous = nullptr);

  const ViewParts& parts() const { return parts_; }
  Epoch epoch() const { return parts_.ring.epoch(); }
  std::uint64_t cluster() const { return parts_.cluster; }
  std::uint64_t hash_seed() const { return parts_.hash_seed; }
  /// Every member supports this level: see feature_level.hpp.
  std::uint32_t feature_level() const { return parts_.feature_level; }
  const ring::Ring& ring() const { return parts_.ring; }
  const std::optional<ring::Ring>& target() const { return parts_.target; }
  ring::Arc arc_of(ring::Token token) const { return parts_.ring.arc_of(token); }

  std::span<const Node> nodes() const { return parts_.nodes; }
  /// Null if there is no such member.
  const Node* node(NodeId id) const;
  const Node* node_named(std::string_view name) const;

  /// While the bucket is being changed: as it was before.
  const BucketProperties& bucket(std::string_view name) const;
  /// What the bucket's keys of this generation go by: the same, but the defaults in its former one.
  const BucketProperties& bucket(std::string_view name, std::uint64_t generation) const;
  /// Null unless the bucket is strong or about to be. The eventually consistent paths reject it.
  const StrongBucket* strong(std::string_view name) const;
  /// Were the bucket's keys of this generation dropped?
  bool is_past(std::string_view bucket, std::uint64_t generation) const;
  Terms terms(std::string_view bucket, ring::Arc arc) const;
  const BucketProperties& defaults() const { return parts_.defaults; }
  /// Of all buckets, ascending.
  std::vector<unsigned> families() const;
  /// How many replicas their keys have, or had before the running change; 0: there is no such
  /// family.
  unsigned n(unsigned family) const;
  /// The name of the only bucket of the family; null if others may join it.
  const std::string* bucket_of(unsigned family) const;
  /// When the youngest of them parted (families.hpp); 0: none has.
  unsigned youngest() const { return youngest_; }
  /// Can changes of some bucket of the family be followed?
  bool watches(unsigned family) const;

  /// Empty lists if no bucket is of the family.
  Replicas replicas(ring::Arc arc, unsigned family) const;
  /// Nodes that may stand in for the replicas that reads ask, in the order of the walk.
  std::vector<NodeId> fallbacks(ring::Arc arc, unsigned family) const;
  ArcPhase phase(ring::Arc arc) const;
  /// Whether others may rely on what the node keeps for them: it has a part in the ring, and no
  /// running change is about to remove it.
  bool stays(NodeId node) const;
  /// Has it had a part in the ring, and is about to be removed?
  bool leaves(NodeId node) const;
  /// May the member have writes to give? Not if it waits to be let in, or was declared lost.
  bool may_hold(const Node& node) const;
  /// A request about the arc that began at an earlier epoch may have asked the wrong nodes.
  Epoch changed_at(ring::Arc arc) const;

 private:
  using Lists = std::map<unsigned, std::shared_ptr<const ring::PreferenceTable>>;  // by n
  struct Counts {
    unsigned now = 0;   // replicas
    unsigned next = 0;  // after the change that runs
  };

  void add_family(const BucketProperties& bucket);
  Lists walk(const ring::Ring& ring, unsigned Counts::*n, const ring::Ring* before,
             const Lists* known) const;
  bool is_moved(ring::Arc arc) const;
  bool is_changing(std::string_view bucket) const;

  ViewParts parts_;
  std::map<unsigned, Counts> families_;
  unsigned youngest_ = 0;
  Lists lists_;
  Lists target_lists_;  // empty: no change runs
  bool is_ending_ = false;
};

/// Where the view comes from. view() may be called from any thread, and gives the newest one that
/// this node knows: never an older one than before.
class Metadata {
 public:
  virtual ~Metadata() = default;
  virtual std::shared_ptr<const View> view() const = 0;
};

/// What a configuration says of the cluster.
struct Settings {
  std::uint64_t cluster = 0;  ///< Not zero.
  std::uint64_t hash_seed = 0;
  std::uint32_t arcs = ring::arc_count_default;
  BucketProperties defaults;
  std::vector<Node> nodes;
};

}  // namespace ouro::cluster
