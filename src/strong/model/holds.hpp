// Shared and exclusive holds on the rows of a shard, granted in order of arrival.
#pragma once

#include "strong/model/rows.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong {

/// What one request wants to hold, all at once.
struct Claims {
  struct Row {
    std::string key{};
    bool exclusive = false;
  };
  struct Range {
    engine::Range rows{};  ///< It has an end.
    bool exclusive = false;
  };
  std::vector<Row> rows{};  ///< Distinct. They need not exist.
  std::vector<Range> ranges{};
};

Claims claims_of(const ReadSet& reads);

/// A request is granted once no earlier one, granted or waiting, conflicts with it. Requests enter
/// the queues of all their rows at once, so they cannot deadlock or starve. Pure.
class HoldTable {
 public:
  using Id = std::uint64_t;  ///< Ascending from 1.

  /// Whether these reads would be granted at once.
  bool is_free(const ReadSet& reads) const;

  /// Whether `matches` is true of any request, granted or waiting.
  bool any_of(const std::function<bool(const Claims&)>& matches) const;
  /// Those requests, oldest first.
  std::vector<Id> matching(const std::function<bool(const Claims&)>& matches) const;
  /// The granted requests that hold any of these rows exclusively.
  std::set<Id> writers_in(const engine::Range& rows) const;

  Id add(Claims claims);
  /// Requires a request that was not removed.
  bool granted(Id id) const { return requests_.at(id).granted; }
  /// Removes a request, granted or not, and returns those that this grants, oldest first.
  std::vector<Id> remove(Id id);

 private:
  struct Claimant {
    Claims claims;
    bool granted = false;
  };
  struct RowQueue {
    std::set<Id> all;
    std::set<Id> exclusive;
  };

  /// Whether a request before `id` conflicts with `claims`.
  bool blocked(const Claims& claims, Id id) const;

  std::map<Id, Claimant> requests_;
  std::map<std::string, RowQueue, std::less<>> rows_;
  std::set<Id> ranges_;  // the requests that have any
  Id next_ = 1;
};

}  // namespace ouro::strong
