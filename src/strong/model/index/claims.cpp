#include "strong/model/index/claims.hpp"

#include "strong/model/encoding.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

void plan_additions(const Additions& additions, const KeyLayout& layout, TxnPlan& plan) {
  for (const std::string& claim : additions.claims) {
    ReadSet& reads = reads_in(plan, layout.shard_of_token(token_of_index_row(claim)), layout);
    reads.claims.push_back(claim);
  }
  for (ShardPlan& each : plan.shards) {
    std::vector<std::string>& claims = each.reads.claims;
    std::ranges::sort(claims);
    claims.erase(std::unique(claims.begin(), claims.end()), claims.end());
  }
  for (const std::string& key : additions.owners) {
    ReadSet& reads = reads_in(plan, layout.shard_of(key), layout);
    auto named = std::ranges::lower_bound(reads.keys, key, {}, &NamedKey::key);
    if (named == reads.keys.end() || named->key != key)
      named = reads.keys.insert(named, NamedKey{key, false, reads.wants_value_in_range(key)});
    named->owner = true;
  }
}

std::uint32_t home_of(const TxnCall& call, const KeyLayout& layout) {
  TxnPlan plan;
  reads_in(plan, home_of(call.txn, layout), layout);
  plan_additions(call.additions, layout, plan);
  return plan.shards.front().shard;
}

TxnPlan plan_claims(const ClaimCall& call, const KeyLayout& layout) {
  TxnPlan plan{.traits = {.writes = true}, .splits = layout.splits};
  Additions all{.owners = call.owners};
  for (const ClaimTask& task : call.tasks) {
    all.claims.push_back(task.claim);
    if (task.key.empty()) continue;
    all.owners.push_back(task.key);
    plan.traits.grows = true;
  }
  plan_additions(all, layout, plan);
  return plan;
}

bool HeldRows::truncated() const {
  return std::ranges::any_of(
      reads, [](const ShardRead& read) { return read.indexed && read.indexed->truncated; });
}

const IndexedKey* find_indexed(const ShardRead& read, std::string_view key) {
  if (!read.indexed) return nullptr;
  const std::vector<IndexedKey>& keys = read.indexed->keys;
  const auto found = std::ranges::lower_bound(keys, key, {}, &IndexedKey::key);
  return found != keys.end() && found->key == key ? &*found : nullptr;
}

ClaimJudge::ClaimJudge(const HeldRows& rows, std::vector<Part>& parts) : parts_(parts) {
  for (std::size_t part = 0; part < rows.reads.size(); ++part) {
    const ReadSet& held = rows.plan.shards[part].reads;
    for (const NamedKey& named : held.keys)
      if (named.exclusive || named.owner) values_[named.key] = {};
    const std::optional<IndexRead>& read = rows.reads[part].indexed;
    if (!read) continue;
    for (const IndexedKey& each : read->keys)
      if (!rows.ended.contains(each.lease)) values_[each.key] = each.entries.claims;
    for (std::size_t at = 0; at < std::min(held.claims.size(), read->owners.size()); ++at)
      claims_[held.claims[at]] = {part, read->owners[at]};
  }
}

bool ClaimJudge::has(std::string_view key, const std::string& claim) const {
  const auto found = values_.find(key);
  if (found == values_.end() || found->second.empty()) return false;
  // A key has either wildcards or claims. With wildcards, it may have any value.
  return is_wildcard_claim(found->second.front()) ||
         std::ranges::binary_search(found->second, claim);
}

ClaimJudge::HeldClaim* ClaimJudge::find(const std::string& claim) {
  const auto found = claims_.find(claim);
  HeldClaim* const held = found == claims_.end() ? nullptr : &found->second;
  needed_.try_emplace(claim, held != nullptr ? held->owner : std::string());
  if (held != nullptr && (held->owner.empty() || values_.contains(held->owner))) return held;
  complete_ = false;
  return nullptr;
}

std::string ClaimJudge::take(const std::string& claim, std::string_view key) {
  HeldClaim* const held = find(claim);
  if (held == nullptr || held->owner == key) return {};
  if (has(held->owner, claim)) return held->owner;
  held->owner = key;
  parts_[held->part].rows.push_back({claim, SharedBytes(std::string(key))});
  return {};
}

void ClaimJudge::delete_if_stale(const std::string& claim) {
  HeldClaim* const held = find(claim);
  if (held == nullptr || held->owner.empty() || has(held->owner, claim)) return;
  held->owner.clear();
  parts_[held->part].rows.push_back(delete_row(claim));
}

Additions ClaimJudge::needs() const {
  Additions additions;
  for (const auto& [claim, owner] : needed_) {
    additions.claims.push_back(claim);
    if (!owner.empty()) additions.owners.push_back(owner);
  }
  return additions;
}

ShardResponse evaluate_claims(const ClaimCall& call, const HeldRows& rows,
                              std::vector<Part>& parts) {
  if (rows.truncated())
    return Failure{FailureCode::txn_too_large, "the keys have too many unique values"};
  ClaimJudge judge(rows, parts);
  Duplicates duplicates;
  for (const ClaimTask& task : call.tasks) {
    if (task.key.empty()) judge.delete_if_stale(task.claim);
    if (!judge.has(task.key, task.claim)) continue;
    if (std::string other = judge.take(task.claim, task.key); !other.empty())
      duplicates.keys = {std::min(other, task.key), std::max(other, task.key)};
  }
  if (!judge.complete() || !duplicates.keys.empty())
    for (Part& part : parts) part.rows.clear();
  if (!judge.complete()) return judge.needs();
  return duplicates;
}

Failure claims_unsettled() {
  return {FailureCode::key_busy,
          "other writes kept changing a unique value of this request; retry"};
}

}  // namespace ouro::strong
