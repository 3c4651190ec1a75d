// Finds values in which an application sees a field that a unique index does not (rule U5). Pure.
#pragma once

#include "kv/model/index/tuples.hpp"

#include <string>
#include <string_view>

namespace ouro::strong {

// Both return the reason, a constant that completes an error message, or else the empty string.

/// For a value that does not begin like a JSON object.
std::string_view unchecked_reason(std::string_view value);
/// For a JSON object.
std::string_view unchecked_reason(const kv::TupleLayout& layout, const JsonTree& document);

/// The SHA-256 of the indexed fields, or of the whole value if it is not a JSON object in UTF-8.
std::string unchecked_digest(const kv::TupleLayout& layout, std::string_view value);

}  // namespace ouro::strong
