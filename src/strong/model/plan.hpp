// Validates a transaction and divides it among the shards of its bucket.
#pragma once

#include "strong/model/layout.hpp"
#include "strong/model/rows.hpp"
#include "strong/model/txn_limits.hpp"
#include "strong/request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

constexpr std::size_t strong_key_size_max = 4 * 1024;

std::optional<Failure> check_lock_name(std::string_view name);

/// Checks all that does not depend on the bucket's contents.
std::optional<Failure> check_txn(const Txn& txn, const TxnLimits& limits = {});

/// What a transaction may do, in either branch.
struct TxnTraits {
  bool writes = false;
  bool grows = false;        ///< It stores a value.
  bool uses_leases = false;  ///< It has a fence or attaches a key, so its home is shard 0.
};
TxnTraits traits_of(const Txn& txn);

/// The shard whose leader runs a valid transaction.
std::uint32_t home_of(const Txn& txn, const KeyLayout& layout);

/// The lowest token of the keys and ranges that a valid transaction names. In every layout, its
/// owner is the shard in which plan_txn() looks for the receipt.
ring::Token lowest_token_of(const Txn& txn, const KeyLayout& layout);

struct ShardPlan {
  std::uint32_t shard = 0;
  ReadSet reads{};
};

struct TxnPlan {
  /// Ascending. The first is home, which has no keys if it is needed for leases only.
  std::vector<ShardPlan> shards{};
  TxnTraits traits{};
  Splits splits{};                      ///< Of the layout that it was made for.
  std::vector<std::uint64_t> tables{};  ///< That each of the shards must serve.
  std::string receipt_tag{};            ///< See row_owner.hpp. Empty: its receipt gets none.
};

/// What the plan reads in `shard`, which is added if it is missing.
ReadSet& reads_in(TxnPlan& plan, std::uint32_t shard, const KeyLayout& layout);

/// Requires a valid transaction.
TxnPlan plan_txn(const Txn& txn, const KeyLayout& layout);

/// The plan of a transaction over `keys`, which may repeat.
TxnPlan plan_keys(std::vector<NamedKey> keys, TxnTraits traits, const KeyLayout& layout);

/// Of a ReadSet::receipt.
std::string_view idempotency_key_of(std::string_view receipt_id);

}  // namespace ouro::strong
