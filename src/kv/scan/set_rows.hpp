// How a scan gets from the rows of members to the names of their sets.
//
// Each replica returns only the first row of each set, and seeks past the others. That row shows
// that the set exists if the replicas agree that it is live. Otherwise the coordinator scans the
// set.
#pragma once

#include "engine/iterator.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// Where the stored key lies in a row's key. The default is for bare stored keys.
class SetRows {
 public:
  SetRows() = default;
  static SetRows in_data(std::string_view bucket, std::uint64_t generation);
  static SetRows in_names(std::string_view bucket, std::uint64_t generation);

  /// The part of `row` that all rows of its set begin with. Empty if it is not a member's row.
  std::string_view set_of(std::string_view row) const;
  /// The stored key in a row of the bucket.
  std::string_view key_of(std::string_view row) const {
    return row.substr(token_size_ + bucket_.size());
  }

 private:
  std::size_t token_size_ = 0;
  std::string bucket_;  // between the token and the stored key
};

/// `rows`, with a next() that leaves the current set. Rows of other buckets are all visited.
std::unique_ptr<engine::Iterator> first_members(std::unique_ptr<engine::Iterator> rows,
                                                SetRows layout);

struct SetCandidate {
  std::string row;
  bool exists = false;  ///< Otherwise it is unknown.

  bool operator==(const SetCandidate&) const = default;
};

struct SetCandidates {
  std::vector<SetCandidate> sets;  ///< In scan order. Each `row` is a SetRows::set_of().
  /// Where the scan continues; empty: it is complete. It is never inside a set, so no set is listed
  /// twice, and no cursor contains a member.
  std::string end;
};

/// `members` are the merged rows of one read in ascending order, and `end` is where it stopped.
SetCandidates group_by_set(const SetRows& layout, const std::vector<SetCandidate>& members,
                           std::string end, bool backwards);

}  // namespace ouro::kv
