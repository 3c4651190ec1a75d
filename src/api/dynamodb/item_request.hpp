// The eight operations that name their items, decoded into one form. Pure.
#pragma once

#include "api/dynamodb/capacity.hpp"
#include "api/dynamodb/parameters.hpp"
#include "cluster/state/access.hpp"
#include "cluster/state/tables.hpp"
#include "dynamodb/expressions.hpp"
#include "strong/request.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::api::ddb {

constexpr std::size_t batch_writes_max = 25;
constexpr std::size_t batch_reads_max = 100;
constexpr std::size_t transaction_actions_max = 100;
// By DynamoDB's rules for sizes:
constexpr std::size_t batch_read_size_max = std::size_t{16} << 20;
constexpr std::size_t transaction_size_max = std::size_t{4} << 20;

/// Of the items in a response, as JSON. A number that counts 2 bytes can have 126 digits there.
constexpr std::size_t items_json_size_max = std::size_t{32} << 20;

using Returns = strong::Operation::Returns;

/// What a request does with one item. It borrows the request's body.
struct ItemAction {
  enum class Kind : std::uint8_t { get, check, put, update, remove };

  bool writes() const { return kind >= Kind::put; }
  /// The grants that it needs on its table.
  cluster::Verbs verbs() const;

  Kind kind = Kind::get;
  std::string table_name{};
  dynamodb::Item item{};                ///< Of a put. Otherwise the key.
  dynamodb::Expressions expressions{};  ///< In BatchGetItem, only the first of a `group` has them.
  Returns returns = Returns::nothing;
  bool returns_on_failure = false;
  bool consistent = false;  ///< Affects only the capacity units.
  dynamodb::Json entry{};   ///< In a batch: its element of a list,
  dynamodb::Json group{};   ///< and its member of RequestItems.

  // Set by bind_table():
  cluster::SharedTable table{};
  std::string key{};

  // Set when it has run:
  strong::OperationResult result{};
  std::optional<ApiError> failure{};  ///< In a batch.
  /// The size of its item collection, if that was requested and could be measured.
  std::optional<std::uint64_t> collection_bytes{};
};

struct ItemRequest {
  enum class Form : std::uint8_t { single, batch, transaction };

  bool reads() const { return actions.front().kind == ItemAction::Kind::get; }

  /// The units of indexes need the old items. Those of a transaction might not fit its receipt.
  bool counts_index_writes() const {
    return capacity == CapacityDetail::indexes && form != Form::transaction;
  }

  Form form = Form::single;
  std::vector<ItemAction> actions{};  ///< Not empty.
  CapacityDetail capacity = CapacityDetail::none;
  bool collection_metrics = false;
  std::string token{};    ///< ClientRequestToken; empty: none.
  bool replayed = false;  ///< Set when it has run: the token's transaction had succeeded before.
};

// These make every check that needs no table.
Expected<ItemRequest> decode_single(Parameter body, ItemAction::Kind kind);
template <ItemAction::Kind kind>
Expected<ItemRequest> decode_single_of(Parameter body) {
  return decode_single(body, kind);
}
Expected<ItemRequest> decode_batch_get(Parameter body);
Expected<ItemRequest> decode_batch_write(Parameter body);
Expected<ItemRequest> decode_transact_get(Parameter body);
Expected<ItemRequest> decode_transact_write(Parameter body);

/// Checks the action against its table, and derives its key.
dynamodb::Status bind_table(ItemAction& action, cluster::SharedTable table);
/// Rejects two actions on one item. All must be bound.
std::optional<ApiError> check_distinct(const ItemRequest& request);

/// The error for a transaction over transaction_size_max.
ApiError transaction_too_large();
/// The error for a transaction that has changed nothing, and exceeds items_json_size_max.
ApiError transaction_response_too_large();

}  // namespace ouro::api::ddb
