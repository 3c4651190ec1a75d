// Attribute values as requests and responses have them: {"N":"1"}.
#pragma once

#include "dynamodb/json.hpp"
#include "dynamodb/value.hpp"

#include <string>

namespace ouro::dynamodb {

// Both validate, and stop as soon as the result exceeds item_size_max.
Result<Value> parse_value(Json json);
Result<Item> parse_item(Json json);

void append_wire(std::string& out, const Value& value);
void append_wire(std::string& out, const Item& item);

/// The bytes of a scalar as text: a binary is in base64, and a number has no exponent.
std::string text_of(const Value& scalar);

}  // namespace ouro::dynamodb
