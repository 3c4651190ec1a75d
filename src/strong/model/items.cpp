#include "strong/model/items.hpp"

#include "dynamodb/encoding.hpp"
#include "dynamodb/stored.hpp"

#include <utility>

namespace ouro::strong {
namespace {

Outcome<dynamodb::Item> item_in(std::string_view stored) {
  if (stored.empty()) return dynamodb::Item();
  if (std::optional<dynamodb::Item> item = dynamodb::from_stored(stored)) return std::move(*item);
  return Failure{FailureCode::not_a_document, "the value is not an item of a table"};
}

Failure malformed_expression() {
  return {FailureCode::invalid_argument, "the shard cannot decode an expression"};
}

std::uint32_t item_size(const dynamodb::Item& item) {
  return static_cast<std::uint32_t>(dynamodb::size_of(item));
}

/// `old` is empty if the item is absent.
Outcome<SharedBytes> update_item(const Operation& operation, dynamodb::Item old,
                                 OperationResult& result) {
  using enum Operation::Returns;
  const std::optional<dynamodb::KeyedUpdate> keyed =
      dynamodb::decode_update(operation.value.view());
  if (!keyed) return malformed_expression();
  dynamodb::Item selected;
  if (operation.returns == updated_old)
    selected = dynamodb::project(dynamodb::updated_paths(keyed->update), old);
  if (old.empty()) {
    if (!keyed->update.creates) return SharedBytes();
    std::optional<dynamodb::Item> key = dynamodb::from_stored(keyed->key);
    if (!key) return malformed_expression();
    old = std::move(*key);
  }
  const dynamodb::Result<dynamodb::Item> updated = dynamodb::apply_update(
      keyed->update, std::move(old), operation.returns == updated_new ? &selected : nullptr);
  if (!updated) return Failure{FailureCode::invalid_item, updated.error().message};
  SharedBytes stored(dynamodb::to_stored(*updated));
  if (operation.returns != nothing) result.size_after = item_size(*updated);
  if (operation.returns == all_new) result.value.bytes = stored;
  if (!selected.empty()) result.value.bytes = SharedBytes(dynamodb::to_stored(selected));
  return stored;
}

}  // namespace

std::optional<Failure> check_returns(const Operation& operation) {
  using enum Operation::Kind;
  if (operation.returns == Operation::Returns::nothing || operation.kind == update)
    return std::nullopt;
  if ((operation.kind == put || operation.kind == remove) && !operation.range &&
      operation.returns <= Operation::Returns::all_old)
    return std::nullopt;
  return Failure{FailureCode::invalid_argument, "the operation cannot return those attributes"};
}

Outcome<bool> condition_passes(const Compare& compare, std::string_view stored) {
  const std::optional<dynamodb::Condition> condition =
      dynamodb::decode_condition(compare.value.view());
  if (!condition) return malformed_expression();
  const Outcome<dynamodb::Item> item = item_in(stored);
  if (!item) return item.error();
  return dynamodb::matches(*condition, *item) == (compare.op == Compare::Op::equal);
}

Outcome<SharedBytes> write_item(const Operation& operation, const SharedBytes& stored,
                                OperationResult& result) {
  Outcome<dynamodb::Item> old = item_in(stored.view());
  if (!old) return old.error();
  if (operation.returns != Operation::Returns::nothing) result.size_before = item_size(*old);
  if (operation.returns == Operation::Returns::all_old) result.value.bytes = stored;
  if (operation.kind == Operation::Kind::remove) return SharedBytes();
  if (operation.kind == Operation::Kind::update)
    return update_item(operation, std::move(*old), result);
  const Outcome<dynamodb::Item> item = item_in(operation.value.view());
  if (!item) return item.error();
  result.size_after = item_size(*item);
  return operation.value;
}

}  // namespace ouro::strong
