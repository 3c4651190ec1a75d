#include "strong/model/plan.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "strong/model/index/where.hpp"
#include "strong/model/items.hpp"
#include "strong/model/json_edit.hpp"
#include "strong/model/numbers.hpp"

#include <algorithm>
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

std::optional<Failure> check_key_and_value(std::string_view key, std::string_view value,
                                           const TxnLimits& limits) {
  if (key.empty()) return Failure{FailureCode::invalid_argument, "a key must not be empty"};
  if (key.size() > strong_key_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a key in bytes", key.size(),
                   strong_key_size_max);
  if (value.size() > limits.value_size)
    return exceeds(FailureCode::value_too_large, "the size of a value in bytes", value.size(),
                   limits.value_size);
  return std::nullopt;
}

/// Of a compare or an operation that has a range.
std::optional<Failure> check_range(const TxnRange& range, std::string_view key) {
  if (!key.empty())
    return Failure{FailureCode::invalid_argument, "a key and a range exclude each other"};
  const std::size_t longest = std::max({range.prefix.size(), range.start.size(), range.end.size()});
  if (longest > strong_key_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a range's bound in bytes", longest,
                   strong_key_size_max);
  return std::nullopt;
}

/// `allowed`: the compare or operation is of a kind that can name a field.
std::optional<Failure> check_field(std::string_view field, bool allowed) {
  if (field.empty()) return std::nullopt;
  if (!allowed)
    return Failure{
        FailureCode::invalid_argument,
        "only an add, or a compare of a key's value, number or existence, takes a field"};
  const Outcome<std::vector<std::string>> names = parse_field_path(field);
  if (names) return std::nullopt;
  return names.error();
}

std::optional<Failure> check_compare(const Compare& compare, const TxnLimits& limits) {
  using On = Compare::Target;
  if (auto failure = check_decimal(compare)) return failure;
  if (auto failure = check_where(compare)) return failure;
  if (auto failure = check_field(compare.field, !compare.range && compare.target != On::etag &&
                                                    compare.target != On::condition))
    return failure;
  if (compare.target != On::number && compare.target != On::count &&
      compare.op > Compare::Op::not_equal)
    return Failure{FailureCode::invalid_argument,
                   "only numbers and counts can be compared by order"};
  if (!compare.range && compare.target == On::count)
    return Failure{FailureCode::invalid_argument, "only a range has a count"};
  if (!compare.range) return check_key_and_value(compare.key, compare.value, limits);
  if (compare.target == On::value || compare.target == On::number ||
      compare.target == On::condition)
    return Failure{FailureCode::invalid_argument,
                   "a range can be compared by its count, its ETag or whether a key exists"};
  return check_range(*compare.range, compare.key);
}

std::optional<Failure> check_operation(const Operation& operation, const TxnLimits& limits) {
  if (operation.content_type.size() > txn_content_type_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a content type in bytes",
                   operation.content_type.size(), txn_content_type_size_max);
  if (operation.meta.size() > txn_meta_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of a value's metadata in bytes",
                   operation.meta.size(), txn_meta_size_max);
  if (operation.ttl_seconds.value_or(0) > key_ttl_seconds_max)
    return exceeds(FailureCode::bad_ttl, "the TTL in seconds", *operation.ttl_seconds,
                   key_ttl_seconds_max);
  using Kind = Operation::Kind;
  const bool stores = operation.kind != Kind::get && operation.kind != Kind::remove;
  if (operation.kind != Kind::put && (operation.lease || operation.keep_ttl))
    return Failure{FailureCode::invalid_argument, "only a put takes a lease or can keep a TTL"};
  if (operation.kind != Kind::patch && operation.renew)
    return Failure{FailureCode::invalid_argument, "only a patch can renew a TTL"};
  if (auto failure = check_field(operation.field, operation.kind == Kind::add)) return failure;
  if (auto failure = check_returns(operation)) return failure;
  if (auto failure = check_decimal(operation)) return failure;
  if (!stores && operation.ttl_seconds)
    return Failure{FailureCode::invalid_argument, "a get or a delete takes no TTL"};
  if (!operation.range) return check_key_and_value(operation.key, operation.value, limits);
  if (stores) return Failure{FailureCode::invalid_argument, "only a get or a delete takes a range"};
  return check_range(*operation.range, operation.key);
}

/// A range of a transaction, and how it is used.
struct RangeUse {
  const TxnRange* range = nullptr;
  bool exclusive = false;
  RangeDetail detail = RangeDetail::keys;
};

std::vector<RangeUse> ranges_of(const Txn& txn) {
  std::vector<RangeUse> uses;
  for (const Compare& compare : txn.compare) {
    const bool probes = compare.target == Compare::Target::exists;
    if (compare.range)
      uses.push_back({&*compare.range, false, probes ? RangeDetail::existence : RangeDetail::keys});
  }
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      const bool gets = operation.kind == Operation::Kind::get;
      const RangeDetail detail =
          gets && !operation.keys_only ? RangeDetail::values : RangeDetail::keys;
      if (operation.range) uses.push_back({&*operation.range, !gets, detail});
    }
  }
  return uses;
}

void plan_range(const RangeUse& use, const KeyLayout& layout, TxnPlan& plan) {
  const NamedRange named{keys_of(*use.range), use.exclusive, use.detail};
  for (const std::uint32_t shard : layout.shards_of(use.range->prefix)) {
    ReadSet& reads = reads_in(plan, shard, layout);
    reads.ranges.push_back(named);
    for (NamedKey& key : reads.keys)
      key.with_value =
          key.with_value || (use.detail == RangeDetail::values && named.range.contains(key.key));
  }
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
    if (txn.then.size() != 1 || txn.then.front().range)
      return Failure{FailureCode::invalid_argument,
                     "a precondition needs exactly one operation on a key"};
    if ((*list)->etags.size() > txn_items_max)
      return exceeds(FailureCode::invalid_argument, "the number of ETags in a precondition",
                     (*list)->etags.size(), txn_items_max);
  }
  if (const std::size_t ranges = ranges_of(txn).size(); ranges > txn_ranges_max)
    return exceeds(FailureCode::txn_too_large, "the number of ranges in the transaction", ranges,
                   txn_ranges_max);
  if (txn.idempotency_key.size() > txn_idempotency_key_size_max)
    return exceeds(FailureCode::invalid_argument, "the size of the idempotency key in bytes",
                   txn.idempotency_key.size(), txn_idempotency_key_size_max);
  return txn.fence ? check_lock_name(txn.fence->lock) : std::nullopt;
}

/// Scopes an idempotency key to the keys and ranges that the transaction names.
std::string receipt_id_of(const TxnPlan& plan, std::string_view idempotency_key) {
  std::uint64_t hash = 0;
  for (const ShardPlan& shard : plan.shards) {
    for (const NamedKey& named : shard.reads.keys) hash = hash64(named.key, hash);
    for (const NamedRange& named : shard.reads.ranges)
      hash = hash64(named.range.end, hash64(named.range.start, hash));
  }
  std::string id;
  put_big64(id, hash);
  return id.append(idempotency_key);
}

/// The plan without a receipt.
TxnPlan divide_txn(const Txn& txn, const KeyLayout& layout) {
  std::vector<NamedKey> keys;
  keys.reserve(txn.compare.size() + txn.then.size() + txn.otherwise.size());
  for (const Compare& compare : txn.compare) {
    const bool with_value = compare.target == Compare::Target::value ||
                            compare.target == Compare::Target::condition ||
                            compare.target == Compare::Target::where ||
                            compare.target == Compare::Target::number || !compare.field.empty();
    if (!compare.range) keys.push_back({compare.key, false, with_value});
  }
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      if (operation.range) continue;
      const bool replaces =
          operation.kind == Operation::Kind::put || operation.kind == Operation::Kind::remove;
      keys.push_back({operation.key, operation.kind != Operation::Kind::get,
                      !replaces || reads_item(operation)});
    }
  }
  const bool is_single_operation =
      txn.compare.empty() && txn.then.size() == 1 && txn.otherwise.empty();
  if (is_single_operation && !keys.empty() && !keys.front().exclusive)
    keys.front().slice = txn.slice;
  TxnPlan plan = plan_keys(std::move(keys), traits_of(txn), layout);
  for (const RangeUse& use : ranges_of(txn)) plan_range(use, layout, plan);
  return plan;
}

}  // namespace

ReadSet& reads_in(TxnPlan& plan, std::uint32_t shard, const KeyLayout& layout) {
  auto at = plan.shards.begin();
  while (at != plan.shards.end() && layout.precedes(at->shard, shard)) ++at;
  if (at == plan.shards.end() || at->shard != shard)
    at = plan.shards.insert(at, ShardPlan{.shard = shard});
  return at->reads;
}

std::optional<Failure> check_lock_name(std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-' || c == '/' || c == ':';
  };
  if (!name.empty() && name.size() <= lock_name_size_max && std::ranges::all_of(name, allowed))
    return std::nullopt;
  return Failure{FailureCode::invalid_argument,
                 "a lock name must have 1 to 255 letters, digits, '.', '_', '-', '/' or ':'"};
}

std::optional<Failure> check_txn(const Txn& txn, const TxnLimits& limits) {
  if (auto failure = check_txn_shape(txn)) return failure;
  std::size_t size = 0;
  for (const Compare& compare : txn.compare) {
    if (auto failure = check_compare(compare, limits)) return failure;
    size += compare.key.size() + compare.value.size();
  }
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *branch) {
      if (auto failure = check_operation(operation, limits)) return failure;
      size += operation.key.size() + operation.value.size() + operation.meta.size();
    }
  }
  if (size > limits.request_size)
    return exceeds(FailureCode::txn_too_large, "the size of the transaction in bytes", size,
                   limits.request_size);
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
  if (layout.is_single() || traits_of(txn).uses_leases) return 0;
  return layout.shard_of_token(lowest_token_of(txn, layout));
}

ring::Token lowest_token_of(const Txn& txn, const KeyLayout& layout) {
  ring::Token lowest = ~ring::Token{0};
  const auto include = [&](const auto& item) {
    const std::string& name = item.range ? item.range->prefix : item.key;
    const bool spans_all = item.range && !layout.is_partition(name);
    lowest = spans_all ? 0 : std::min(lowest, layout.token_of(name));
  };
  for (const Compare& compare : txn.compare) include(compare);
  for (const std::vector<Operation>* branch : {&txn.then, &txn.otherwise})
    for (const Operation& operation : *branch) include(operation);
  return lowest;
}

TxnPlan plan_txn(const Txn& txn, const KeyLayout& layout) {
  TxnPlan plan = divide_txn(txn, layout);
  if (plan.traits.writes && !txn.idempotency_key.empty()) {
    // Not at home: a request with the same keys but without a fence must find the same receipt.
    const ReadSet& home = plan.shards[0].reads;
    ShardPlan& lowest = plan.shards[home.keys.empty() && home.ranges.empty() ? 1 : 0];
    // The id depends on how the keys are divided, and must outlast a split.
    lowest.reads.receipt = layout.splits.empty() ? receipt_id_of(plan, txn.idempotency_key)
                                                 : receipt_id_of(divide_txn(txn, layout.with({})),
                                                                 txn.idempotency_key);
  }
  return plan;
}

TxnPlan plan_keys(std::vector<NamedKey> keys, TxnTraits traits, const KeyLayout& layout) {
  TxnPlan plan{.traits = traits, .splits = layout.splits};
  if (traits.uses_leases) plan.shards.emplace_back();
  std::sort(keys.begin(), keys.end(),
            [](const NamedKey& a, const NamedKey& b) { return a.key < b.key; });
  for (NamedKey& named : keys) {
    std::vector<NamedKey>& there = reads_in(plan, layout.shard_of(named.key), layout).keys;
    if (there.empty() || there.back().key != named.key) {
      there.push_back(std::move(named));
    } else {
      there.back().exclusive |= named.exclusive;
      there.back().with_value |= named.with_value;
    }
  }
  return plan;
}

std::string_view idempotency_key_of(std::string_view receipt_id) {
  return receipt_id.substr(std::min(sizeof(std::uint64_t), receipt_id.size()));
}

}  // namespace ouro::strong
