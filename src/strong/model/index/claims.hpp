// Decides who may have a unique value (rules U1 to U4). Pure.
#pragma once

#include "strong/model/messages.hpp"
#include "strong/model/plan.hpp"

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

/// Adds the holds of `additions`, which may change the plan's home. Its receipt stays as it is.
void plan_additions(const Additions& additions, const KeyLayout& layout, TxnPlan& plan);
/// With its additions.
std::uint32_t home_of(const TxnCall& call, const KeyLayout& layout);
TxnPlan plan_claims(const ClaimCall& call, const KeyLayout& layout);

/// What an attempt has read while it has all its holds. Borrows everything.
struct HeldRows {
  const TxnPlan& plan;
  std::span<const ShardRead> reads;
  const EndedLeases& ended;

  /// Whether a shard has left out index entries.
  bool truncated() const;
};

/// Null if the key is absent, or no index covers it.
const IndexedKey* find_indexed(const ShardRead& read, std::string_view key);

/// The claims of one attempt. Its changes are valid only if it is complete() afterwards.
class ClaimJudge {
 public:
  /// `rows` are not truncated. Changes are appended to `parts`, which has one for each shard.
  ClaimJudge(const HeldRows& rows, std::vector<Part>& parts);

  /// The attempt leaves the key with these claims. Both must outlive this object.
  void set_final(std::string_view key, std::span<const std::string> claims) {
    values_[key] = claims;
  }
  /// Whether a key that is held exists, and has the value.
  bool has(std::string_view key, const std::string& claim) const;

  /// Gives the claim to `key`, or returns the other key that has the value.
  std::string take(const std::string& claim, std::string_view key);
  void delete_if_stale(const std::string& claim);

  /// Whether the attempt holds all of needs().
  bool complete() const { return complete_; }
  Additions needs() const;

 private:
  struct HeldClaim {
    std::size_t part = 0;
    std::string owner{};
  };

  /// Null unless both the claim and the key that it names are held.
  HeldClaim* find(const std::string& claim);

  std::vector<Part>& parts_;
  std::map<std::string_view, HeldClaim> claims_;
  std::map<std::string_view, std::span<const std::string>> values_;  // by key
  std::map<std::string, std::string> needed_;  // claims, and the owners that were read
  bool complete_ = true;
};

/// The response to a ClaimCall. `parts` have changes only if the tasks are done.
ShardResponse evaluate_claims(const ClaimCall& call, const HeldRows& rows,
                              std::vector<Part>& parts);

/// The failure of a request that was answered with Additions too often.
Failure claims_unsettled();

}  // namespace ouro::strong
