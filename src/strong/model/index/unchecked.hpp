// Finds values in which an application sees a field that a unique index does not (rule U5). Pure.
#pragma once

#include "kv/model/index/tuples.hpp"

#include <string_view>

namespace ouro::strong {

// Both return the reason, a constant that completes an error message, or else the empty string.

/// For a value that does not begin like a JSON object.
std::string_view unchecked_reason(std::string_view value);
/// For a JSON object.
std::string_view unchecked_reason(const kv::TupleLayout& layout, const JsonTree& document);

}  // namespace ouro::strong
