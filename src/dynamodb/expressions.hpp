// Reads all expressions of a request, or the legacy parameters that stand for them.
#pragma once

#include "dynamodb/condition.hpp"
#include "dynamodb/json.hpp"
#include "dynamodb/path.hpp"
#include "dynamodb/update.hpp"

#include <optional>

namespace ouro::dynamodb {

/// The parameters that an operation has.
struct ExpressionUse {
  bool projection = false;     ///< ProjectionExpression or AttributesToGet
  bool update = false;         ///< UpdateExpression or AttributeUpdates
  bool condition = false;      ///< ConditionExpression or Expected
  bool filter = false;         ///< FilterExpression, or QueryFilter (with the next) or ScanFilter
  bool key_condition = false;  ///< KeyConditionExpression or KeyConditions; one is required
};

/// Each is set if the request has it.
struct Expressions {
  std::optional<Projection> projection{};
  std::optional<Update> update{};
  std::optional<Condition> condition{};
  std::optional<Condition> filter{};
  std::optional<Condition> key_condition{};  ///< For key_condition_of().
};

/// `request` is the object that has the parameters: the body, an action of a transaction, or a
/// table of BatchGetItem. Also reads ExpressionAttributeNames, ExpressionAttributeValues and
/// ConditionalOperator, and makes every check that needs no table.
Result<Expressions> parse_expressions(Json request, const ExpressionUse& use);

}  // namespace ouro::dynamodb
