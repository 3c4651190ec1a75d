#include "strong/model/plan.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "ring/token.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t lock_name_size_max = 255;
constexpr std::size_t txn_content_type_size_max = 256;
constexpr std::size_t txn_meta_size_max = 64 * 1024;
constexpr std::size_t txn_idempotency_key_size_max = 256;
constexpr std::uint64_t key_ttl_seconds_max = std::uint64_t{100} * 365 * 24 * 3600;

Failure exceeds(FailureCode code, std::string_view what, std::uint64_t size, std::uint64_t limit) {
  return {code, std::string(what) + " is " + std::to_string(size) + "; the limit is " +
                    std::to_string(limit)};
}

std::optional<Failure> check_key_and_value(std::string_view key, std::string_view value) {
  if (key.empty()) return Failure{FailureCode::invalid_argument, "a key must not be empty"};
  if (key.size() > strong_key_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a key in bytes", key.size(),
                   strong_key_size_max);
  if (value.size() > strong_value_size_max)
    return exceeds(FailureCode::value_too_large, "the size of a value in bytes", value.size(),
                   strong_value_size_max);
  return std::nullopt;
}

std::optional<Failure> check_operation(const Operation& operation) {
  if (operation.content_type.size() > txn_content_type_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a content type in bytes",
                   operation.content_type.size(), txn_content_type_size_max);
  if (operation.meta.size() > txn_meta_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a value's metadata in bytes",
                   operation.meta.size(), txn_meta_size_max);
  if (operation.ttl_seconds.value_or(0) > key_ttl_seconds_max)
    return exceeds(FailureCode::bad_ttl, "the TTL in seconds", *operation.ttl_seconds,
                   key_ttl_seconds_max);
  if (operation.kind != Operation::Kind::put && (operation.lease || operation.ttl_seconds))
    return Failure{FailureCode::invalid_argument, "only a put takes a lease or a TTL"};
  return check_key_and_value(operation.key, operation.value);
}

std::optional<Failure> check_txn_shape(const Txn& txn) {
  const std::size_t longest = std::max({txn.compare.size(), txn.then.size(), txn.otherwise.size()});
  if (longest == 0)
    return Failure{FailureCode::invalid_argument, "a transaction must name at least one key"};
  if (longest > txn_items_max)
    return exceeds(FailureCode::txn_too_large, "the length of a list in the transaction", longest,
                   txn_items_max);
  for (const std::optional<EtagList>* list : {&txn.if_match, &txn.if_none_match}) {
    if (!*list) continue;
    if (txn.then.size() != 1)
      return Failure{FailureCode::invalid_argument, "a precondition needs exactly one operation"};
    if ((*list)->etags.size() > txn_items_max)
      return exceeds(FailureCode::invalid_argument, "the number of ETags in a precondition",
                     (*list)->etags.size(), txn_items_max);
  }
  if (txn.idempotency_key.size() > txn_idempotency_key_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of the idempotency key in bytes",
                   txn.idempotency_key.size(), txn_idempotency_key_size_max);
  return txn.fence ? check_lock_name(txn.fence->lock) : std::nullopt;
}

/// Scopes an idempotency key to the keys that the transaction names.
std::string receipt_id_of(const TxnPlan& plan, std::string_view idempotency_key) {
  std::uint64_t hash = 0;
  for (const ShardPlan& shard : plan.shards)
    for (const NamedKey& named : shard.reads.keys) hash = hash64(named.key, hash);
  std::string id;
  put_big64(id, hash);
  return id.append(idempotency_key);
}

}  // namespace

std::uint32_t KeyLayout::shard_of(std::string_view key) const {
  if (shards == 1) return 0;
  return cluster::shard_of(ring::token_of(hash_seed, bucket, ring::placement_part(key, placement)),
                           shards);
}

bool KeyLayout::is_partition(std::string_view prefix) const {
  return !placement.empty() && prefix.find(placement) != std::string_view::npos;
}

std::vector<std::uint32_t> KeyLayout::shards_of(std::string_view prefix) const {
  if (is_partition(prefix)) return {shard_of(prefix)};
  std::vector<std::uint32_t> all(shards);
  std::iota(all.begin(), all.end(), 0);
  return all;
}

std::optional<Failure> check_lock_name(std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= lock_name_size_max && std::ranges::all_of(name, allowed))
    return std::nullopt;
  return Failure{FailureCode::invalid_argument,
                 "a lock name must have 1 to 255 letters, digits, '.', '_' or '-'"};
}

std::optional<Failure> check_txn(const Txn& txn) {
  if (auto failure = check_txn_shape(txn)) return failure;
  std::size_t size = 0;
  for (const Compare& compare : txn.compare) {
    if (auto failure = check_key_and_value(compare.key, compare.value)) return failure;
    if (compare.target != Compare::Target::number && compare.op > Compare::Op::not_equal)
      return Failure{FailureCode::invalid_argument, "only numbers can be compared by order"};
    size += compare.key.size() + compare.value.size();
  }
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      if (auto failure = check_operation(operation)) return failure;
      size += operation.key.size() + operation.value.size() + operation.meta.size();
    }
  }
  if (size > txn_request_size_max)
    return exceeds(FailureCode::txn_too_large, "the size of the transaction in bytes", size,
                   txn_request_size_max);
  return std::nullopt;
}

TxnTraits traits_of(const Txn& txn) {
  TxnTraits traits{.uses_leases = txn.fence.has_value()};
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      if (operation.kind == Operation::Kind::get) continue;
      traits.writes = true;
      if (operation.kind != Operation::Kind::remove) traits.grows = true;
      if (operation.lease) traits.uses_leases = true;
    }
  }
  return traits;
}

std::uint32_t home_of(const Txn& txn, const KeyLayout& layout) {
  if (layout.shards == 1 || traits_of(txn).uses_leases) return 0;
  std::uint32_t home = layout.shards - 1;
  for (const Compare& compare : txn.compare) home = std::min(home, layout.shard_of(compare.key));
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise})
    for (const Operation& operation : *branch)
      home = std::min(home, layout.shard_of(operation.key));
  return home;
}

TxnPlan plan_txn(const Txn& txn, const KeyLayout& layout) {
  std::vector<NamedKey> keys;
  keys.reserve(txn.compare.size() + txn.then.size() + txn.otherwise.size());
  for (const Compare& compare : txn.compare) {
    const bool with_value =
        compare.target == Compare::Target::value || compare.target == Compare::Target::number;
    keys.push_back({compare.key, false, with_value});
  }
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      const bool replaces =
          operation.kind == Operation::Kind::put || operation.kind == Operation::Kind::remove;
      keys.push_back({operation.key, operation.kind != Operation::Kind::get, !replaces});
    }
  }
  TxnPlan plan = plan_keys(std::move(keys), traits_of(txn), layout);
  if (plan.traits.writes && !txn.idempotency_key.empty()) {
    // Not at home: a request with the same keys but without a fence must find the same receipt.
    ShardPlan& lowest = plan.shards[plan.shards[0].reads.keys.empty() ? 1 : 0];
    lowest.reads.receipt = receipt_id_of(plan, txn.idempotency_key);
  }
  return plan;
}

TxnPlan plan_keys(std::vector<NamedKey> keys, TxnTraits traits, const KeyLayout& layout) {
  TxnPlan plan{.traits = traits};
  if (traits.uses_leases) plan.shards.emplace_back();
  std::sort(keys.begin(), keys.end(),
            [](const NamedKey& a, const NamedKey& b) { return a.key < b.key; });
  for (NamedKey& named : keys) {
    const std::uint32_t shard = layout.shard_of(named.key);
    auto at = plan.shards.begin();
    while (at != plan.shards.end() && at->shard < shard) ++at;
    if (at == plan.shards.end() || at->shard != shard)
      at = plan.shards.insert(at, ShardPlan{.shard = shard});
    std::vector<NamedKey>& there = at->reads.keys;
    if (there.empty() || there.back().key != named.key) {
      there.push_back(std::move(named));
    } else {
      there.back().exclusive |= named.exclusive;
      there.back().with_value |= named.with_value;
    }
  }
  return plan;
}

}  // namespace ouro::strong
