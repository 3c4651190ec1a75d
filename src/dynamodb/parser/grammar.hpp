// The parsers of expressions. A result is valid only if Scanner::finish() then succeeds.
#pragma once

#include "dynamodb/parser/scanner.hpp"
#include "dynamodb/update.hpp"

namespace ouro::dynamodb {

Condition read_condition(Scanner& in);
Update read_update(Scanner& in);
Projection read_projection(Scanner& in);

}  // namespace ouro::dynamodb
