// The words that an expression must not use as names of attributes, as DynamoDB's developer guide
// lists them.
#pragma once

#include <string_view>

namespace ouro::dynamodb {

/// `word` is in upper case.
bool is_reserved_word(std::string_view word);

}  // namespace ouro::dynamodb
