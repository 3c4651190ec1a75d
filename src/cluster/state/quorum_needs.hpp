// How many answers do the buckets of one layout need?
#pragma once

#include "cluster/state/quorum.hpp"
#include "cluster/state/state.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace ouro::cluster {

/// The sizes of an arc's list before and after a change, and how many nodes come into it.
struct ListSizes {
  std::size_t before = 0;
  std::size_t after = 0;
  std::size_t arrivals = 0;
};

/// A bucket that is read and written by other quorums from some moment on. Where R + W > N, or
/// PR + PW > N, it promises that reads find what was acknowledged: once the new quorums are in
/// force that holds for all writes, whenever they were made. Quorums that promise nothing may come
/// at any moment.
class QuorumChange {
 public:
  QuorumChange(const BucketProperties& before, const BucketProperties& after)
      : before_(quorums_of(before)), after_(quorums_of(after)) {}

  /// Can a read by the new quorums miss a write of before? The nodes that come into the list have
  /// all that there was.
  bool may_miss(const ListSizes& lists) const;
  /// Can a read by the old quorums, at a node that has not heard of the change, miss a write by the
  /// new ones? Of one list with so many replicas.
  bool may_lag(std::size_t list) const;

 private:
  struct Quorums {
    unsigned r, w, pr, pw;
  };
  static Quorums quorums_of(const BucketProperties& bucket) {
    return {bucket.r, bucket.w, bucket.pr, bucket.pw};
  }
  enum class Of : std::uint8_t { holders, primaries };
  static std::size_t reads(const Quorums& quorums, Of of, std::size_t list);
  static std::size_t writes(const Quorums& quorums, Of of, std::size_t list);

  Quorums before_, after_;
};

/// What kind of list a quorum is counted in.
enum class Span : std::uint8_t {
  region,   ///< The replicas in one region. Without regions, that is every list.
  regions,  ///< All replicas in several regions. Only buckets with `scope=global` count there.
};

/// The fewest nodes of a list that may hold an acknowledged write of a bucket of the family.
std::size_t least_writes(const State& state, unsigned family, std::size_t list,
                         Span span = Span::region);
/// The fewest answers that a read of any bucket of the family is content with. So many nodes of a
/// list that have not heard that it is read elsewhere could answer one among themselves.
std::size_t least_reads(const State& state, unsigned family, std::size_t list,
                        Span span = Span::region);
/// How many of a list's nodes must be heard to meet every write that it acknowledged: a majority at
/// least.
std::size_t owners_to_meet(const State& state, unsigned family, std::size_t list,
                           Span span = Span::region);

/// A list in which requests of some scope count their quorums.
struct CountedList {
  std::vector<NodeId> nodes;
  Span span = Span::region;
};
/// Each regional part of a preference list, and then the whole list if it has several.
std::vector<CountedList> counted_lists(const State& state, std::span<const NodeId> list);

/// A receiver needs the fence clocks of `needed` of `nodes`, or of all that are not lost if these
/// are fewer.
struct SourceQuorum {
  std::vector<NodeId> nodes;
  std::size_t needed = 0;

  bool operator==(const SourceQuorum&) const = default;
};
/// The quorums of an arc's old owners that a receiver must all meet: one for each old region, and
/// one over the whole list if it has several. The last one finds the `global` writes that outlived
/// a lost region. A quorum that needs all of its nodes does without one of the `excused`.
std::vector<SourceQuorum> source_quorums(const State& state, unsigned family,
                                         std::span<const NodeId> old_list,
                                         const std::set<NodeId>& excused = {});

/// Whether most owners in some region are lost. A write that had its majority there can then be on
/// any one survivor, so a replica is complete only after all of them have delivered.
bool has_lost_regional_majority(const ListParts& parts, const std::function<bool(NodeId)>& is_lost);

/// The buckets of one layout whose quorums are counted in the same lists, and the most that any of
/// them needs. Borrows the state.
class QuorumNeeds {
 public:
  using IsUp = std::function<bool(NodeId)>;

  /// One if the layout has one region. Otherwise one for each scope that its buckets have, and for
  /// `local` one for each region. `layout` is effective (effective_layout()).
  static std::vector<QuorumNeeds> of(const State& state, const Layout& layout);

  Scope scope() const { return scope_; }
  /// The serving region, for `local` buckets in several regions.
  std::optional<RegionId> region() const { return region_; }
  bool includes(const BucketProperties& bucket) const;
  /// The parts of a preference list in which the quorums are counted.
  ListParts lists(std::span<const NodeId> list) const;
  /// How many more nodes of a preference list may fail before a request does; negative if it fails.
  int spare_for_reads(std::span<const NodeId> list, const IsUp& is_up) const;
  int spare_for_writes(std::span<const NodeId> list, const IsUp& is_up) const;

 private:
  QuorumNeeds(const State& state, Layout layout, Scope scope, std::optional<RegionId> region);
  Quorums resolve(std::span<const NodeId> list, Quorum wanted) const;
  int spare(std::span<const NodeId> list, const IsUp& is_up,
            const std::set<unsigned>& quorums) const;

  const State* state_;
  Layout layout_;
  Scope scope_;
  std::optional<RegionId> region_;
  std::set<unsigned> reads_, writes_;  // the buckets' values of r and w
};

}  // namespace ouro::cluster
