// How many answers do the buckets of one N need?
#pragma once

#include "cluster/state/state.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::cluster {

/// How many nodes of a list a quorum is; 0 wants a majority.
std::size_t votes(unsigned wanted, std::size_t list);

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

/// The fewest nodes of a list that may hold an acknowledged write of a bucket of the family.
std::size_t least_writes(const State& state, unsigned family, std::size_t list);
/// The fewest answers that a read of any bucket of the family is content with. So many nodes of a
/// list that have not heard that it is read elsewhere could answer one among themselves.
std::size_t least_reads(const State& state, unsigned family, std::size_t list);
/// How many of a list's nodes must be heard to meet every write that it acknowledged: a majority at
/// least.
std::size_t owners_to_meet(const State& state, unsigned family, std::size_t list);

/// The most that any bucket with this N needs of a list. Borrows the state.
class QuorumNeeds {
 public:
  QuorumNeeds(const State& state, unsigned n);

  int reads(std::size_t list) const { return most(list, &BucketProperties::r); }
  int writes(std::size_t list) const { return most(list, &BucketProperties::w); }

 private:
  int most(std::size_t list, unsigned BucketProperties::*wanted) const;

  std::vector<const BucketProperties*> buckets_;
};

}  // namespace ouro::cluster
