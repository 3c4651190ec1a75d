// The parts of a transaction that concern the items of DynamoDB tables. Pure.
#pragma once

#include "strong/request.hpp"

#include <optional>
#include <string_view>

namespace ouro::strong {

/// Whether a write needs the item that it replaces.
inline bool reads_item(const Operation& operation) {
  return operation.kind == Operation::Kind::update ||
         operation.returns != Operation::Returns::nothing;
}

/// Checks that Operation::returns suits the operation.
std::optional<Failure> check_returns(const Operation& operation);

/// For Compare::Target::condition. Here and below, `stored` is empty if the item is absent.
Outcome<bool> condition_passes(const Compare& compare, std::string_view stored);

/// For an operation that reads_item(). Returns the new stored item, which is empty if there is
/// none, and adds what Operation::returns asks for to `result`.
Outcome<SharedBytes> write_item(const Operation& operation, const SharedBytes& stored,
                                OperationResult& result);

}  // namespace ouro::strong
