// Items and expressions from short texts. Items and constants are written in the stored form.
#pragma once

#include "dynamodb/expressions.hpp"
#include "dynamodb/stored.hpp"
#include "dynamodb/wire.hpp"
#include "json/json_string.hpp"

#include <string>
#include <string_view>

namespace ouro::dynamodb::literals {

inline Item item_of(std::string_view stored) { return from_stored(stored).value(); }

inline Result<Expressions> expressions_of(std::string_view body, const ExpressionUse& use) {
  JsonTree tree;
  const Result<Json> request = parse_request(body, tree);
  if (!request) return request.error();
  return parse_expressions(*request, use);
}

/// A request with one expression. `values` is a list without brackets, for :0, :1 and so on.
inline Result<Expressions> expression(std::string_view kind, std::string_view text,
                                      std::string_view values = "") {
  std::string body = std::string("{\"").append(kind).append("Expression\":");
  append_json_string(body, text);
  const Item listed = item_of(std::string("{\"list\":[").append(values).append("]}"));
  Item named;
  for (const Value& value : listed.front().value.elements)
    assign(named, std::string(":").append(std::to_string(named.size())), value);
  if (!named.empty()) append_wire(body += ",\"ExpressionAttributeValues\":", named);
  return expressions_of(body + '}', {.projection = true, .update = true, .condition = true});
}

/// The message of the error, or "ok".
template <class T>
std::string message_of(const Result<T>& result) {
  return result ? "ok" : result.error().message;
}

/// `part` if `text` has it, and otherwise all of `text`, which a failed check then shows.
inline std::string part_of(const std::string& text, const std::string& part) {
  return text.contains(part) ? part : text;
}

}  // namespace ouro::dynamodb::literals
