// JSON values whose numbers and strings keep their text (RFC 8259).
//
// nlohmann::json cannot do that: even its event interface rejects 1e999 and turns -0 into 0.
#pragma once

#include "base/result.hpp"
#include "json/json_string.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro {

struct JsonMember;

/// An object with its members, or the text of any other value. An array is text too, without white
/// space and with the names of the objects in it sorted.
struct JsonValue {
  std::string text;                 ///< Empty for an object.
  std::vector<JsonMember> members;  ///< Sorted by the bytes of their names.

  bool is_object() const { return text.empty(); }
  bool is_null() const { return text == "null"; }
};

struct JsonMember {
  std::string name;  ///< Decoded.
  JsonValue value;
};

/// Error invalid_argument, with the offset, if `text` is not one JSON value in UTF-8, repeats a
/// name within an object, or is nested too deeply.
Result<JsonValue> parse_json_value(std::string_view text);

/// The characters of a string. Requires that `value` is one, as parse_json_value() returned it.
std::string json_string_of(const JsonValue& value);

/// Appends the value without white space.
void append_json(std::string& out, const JsonValue& value);

}  // namespace ouro
