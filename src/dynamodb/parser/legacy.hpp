// Translates the parameters that DynamoDB had before expressions.
#pragma once

#include "dynamodb/json.hpp"
#include "dynamodb/update.hpp"

#include <cstddef>

namespace ouro::dynamodb {

/// Of one parameter. An expression has room for no more.
constexpr std::size_t legacy_attributes_max = 2048;

/// ConditionalOperator, which may be absent, as a conjunction or a disjunction.
Result<Predicate::Op> translate_conditional_operator(Json parameter);
/// Expected, QueryFilter, ScanFilter or KeyConditions, by the name of the field, which must not be
/// an empty object.
Result<Condition> translate_conditions(Json parameter, Predicate::Op junction);
Result<Update> translate_attribute_updates(Json parameter);
Result<Projection> translate_attributes_to_get(Json parameter);

}  // namespace ouro::dynamodb
