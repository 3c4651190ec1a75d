// The union of a user's grants, arranged for lookups.
#pragma once

#include "cluster/state/access.hpp"

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {

using cluster::Verb;
using cluster::Verbs;

/// The keys that begin with `prefix`, from `start` on and before `end`, by unsigned byte order.
struct KeyRange {
  std::string_view prefix{};
  std::string_view start{};
  std::string_view end{};  ///< Empty: no upper bound.
};

/// Immutable. Grants only allow, and what none allows is denied. A lookup takes logarithmic time.
class GrantSet {
 public:
  explicit GrantSet(std::span<const cluster::Grant> grants);

  /// Every verb that is granted anywhere.
  Verbs verbs() const { return verbs_; }
  /// Every verb that is granted on the bucket or on some of its keys.
  Verbs verbs_in(std::string_view bucket) const;

  bool allows_key(Verb verb, std::string_view bucket, std::string_view key) const;
  /// Whether the verb is granted with an empty prefix. The bucket "*" needs a grant on "*".
  bool allows_bucket(Verb verb, std::string_view bucket) const;
  /// Whether every possible key of the range is allowed, by one grant or by adjacent ones. A range
  /// without keys needs the verb somewhere in the bucket.
  bool allows_range(Verb verb, std::string_view bucket, const KeyRange& range) const;

  /// Whether this set allows everything that `other` does.
  bool covers(const GrantSet& other) const;

  /// The number of prefixes that it holds.
  std::size_t size() const { return size_; }

 private:
  /// Sorted, and none begins with another: so at most one matches a key.
  using Prefixes = std::vector<std::string>;
  struct BucketGrants {
    Verbs verbs;
    std::array<Prefixes, cluster::verb_count> prefixes;
  };

  /// The shortest granted prefix of `key`; null if there is none.
  const std::string* match(Verb verb, std::string_view bucket, std::string_view key) const;

  std::map<std::string, BucketGrants, std::less<>> buckets_;  // "*" too
  Verbs verbs_;
  std::size_t size_ = 0;
};

/// The grants of all roles of `user`, in the order of its roles.
std::vector<cluster::Grant> grants_of(const cluster::AccessState& access,
                                      const cluster::User& user);

}  // namespace ouro::security
