#include "dynamodb/json.hpp"

#include "base/text.hpp"
#include "dynamodb/value.hpp"

#include <optional>

namespace ouro::dynamodb {

Json Json::operator[](std::string_view field) const {
  if (!is_object()) return {};
  const std::optional<JsonTree::Node> found = tree_->member(node_, field);
  return found ? Json(*tree_, *found) : Json();
}

std::size_t Json::size() const {
  std::size_t count = 0;
  for (Iterator at = begin(); at != end(); ++at) ++count;
  return count;
}

Result<std::string> Json::string() const {
  if (!is_string()) return mismatch("a string");
  std::string buffer;
  return std::string(json_characters(text(), buffer));
}

Result<bool> Json::boolean() const {
  if (text() != "true" && text() != "false") return mismatch("true or false");
  return text() == "true";
}

Result<std::int64_t> Json::integer() const {
  if (const std::optional<std::int64_t> value = parse_integer<std::int64_t>(text())) return *value;
  return mismatch("an integer");
}

Error Json::mismatch(std::string_view expected) const {
  std::string message = std::string("Expected ").append(expected);
  if (tree_ != nullptr && !quoted_name().empty()) message += " for " + excerpt(quoted_name());
  return serialization_error(std::move(message));
}

Result<Json> parse_request(std::string_view body, JsonTree& tree) {
  if (body.size() > request_size_max)
    return validation_error("Request size exceeded " + std::to_string(request_size_max) + " bytes");
  if (!JsonTree::begins_object(body)) return serialization_error("The body must be a JSON object");
  if (tree.parse(body, {request_nesting_max})) return Json(tree, JsonTree::root);
  return tree.fault() == JsonTree::Fault::nesting ? nested_too_deeply()
                                                  : serialization_error(tree.problem());
}

std::string excerpt(std::string_view text) {
  std::size_t size = 256;
  if (text.size() <= size) return std::string(text);
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;
  return std::string(text.substr(0, size)).append("...");
}

}  // namespace ouro::dynamodb
