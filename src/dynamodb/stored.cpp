#include "dynamodb/stored.hpp"

#include "base/base64.hpp"
#include "dynamodb/number.hpp"
#include "dynamodb/wire.hpp"
#include "json/json_string.hpp"

#include <algorithm>
#include <utility>

namespace ouro::dynamodb {
namespace {

bool is_wrapped(Type type) { return type == Type::binary || is_set(type); }

std::string escaped_name(std::string_view attribute) {
  return std::string(1, '$').append(attribute);
}

void append_stored_attributes(std::string& out, const Item& item) {
  out += '{';
  for (const Attribute& attribute : item) {
    if (out.back() != '{') out += ',';
    if (attribute.name.starts_with('$'))
      append_json_string(out, escaped_name(attribute.name));
    else
      append_json_string(out, attribute.name);
    out += ':';
    append_stored(out, attribute.value);
  }
  out += '}';
}

void append_unwrapped(std::string& out, const Value& value) {
  if (value.type == Type::string) return append_json_string(out, value.bytes);
  if (value.type == Type::map) return append_stored_attributes(out, value.attributes);
  if (value.type == Type::number || value.type == Type::boolean) {
    out += value.bytes;
  } else if (value.type == Type::binary) {
    out.append(1, '"').append(text_of(value)).append(1, '"');
  } else if (value.type == Type::null) {
    out += "null";
  } else {
    out += '[';
    for (const Value& element : value.elements) {
      if (out.back() != '[') out += ',';
      is_set(value.type) ? append_unwrapped(out, element) : append_stored(out, element);
    }
    out += ']';
  }
}

Type stored_type(Json json) {
  if (json.is_string()) return Type::string;
  if (json.is_array()) return Type::list;
  if (!json) return Type::null;
  if (!json.is_object()) return json.text().ends_with('e') ? Type::boolean : Type::number;
  const std::string_view first = json.empty() ? "" : (*json.begin()).quoted_name();
  if (!first.starts_with("\"$")) return Type::map;
  const std::optional<Type> wrapped = type_named(first.substr(2, first.size() - 3));
  return wrapped && is_wrapped(*wrapped) && json.size() == 1 ? *wrapped : Type::map;
}

bool read_stored(Json json, Value& value);

bool read_stored_attributes(Json json, Item& item) {
  item.reserve(json.size());
  for (const Json field : json) {
    Attribute& attribute = item.emplace_back();
    attribute.name = field.name();
    if (attribute.name.starts_with('$') && !attribute.name.erase(0, 1).starts_with('$'))
      return false;
    if (!read_stored(field, attribute.value)) return false;
  }
  sort_attributes(item);
  return true;
}

bool read_stored_scalar(Json json, Value& value) {
  const auto take = [&value](auto bytes) {
    if (bytes) value.bytes = std::move(*bytes);
    return bytes.has_value();
  };
  if (value.type == Type::number) return take(canonical_number(json.text()));
  if (!take(json.string())) return false;
  return value.type == Type::string || take(decode_base64(value.bytes, Base64::standard));
}

bool read_stored(Json json, Value& value) {
  value.type = stored_type(json);
  if (is_wrapped(value.type)) json = *json.begin();
  if (is_ordered(value.type)) return read_stored_scalar(json, value);
  if (value.type == Type::map) return read_stored_attributes(json, value.attributes);
  if (value.type == Type::boolean) value.bytes = json.text();
  value.elements.reserve(json.size());
  for (const Json each : json) {
    Value& element = value.elements.emplace_back();
    if (is_set(value.type)) element.type = element_type(value.type);
    if (!(is_set(value.type) ? read_stored_scalar(each, element) : read_stored(each, element)))
      return false;
  }
  return !is_set(value.type) || (json.is_array() && !json.empty() && sort_set(value));
}

/// Copies names, strings and plain numbers as they are written, and decodes only the other values.
class Transcoder {
 public:
  Transcoder(std::string& out, std::size_t* size) : out_(out), size_(size) {}

  bool attributes(Json object, std::size_t overhead) {
    out_ += '{';
    for (const Json field : object) {
      if (out_.back() != '{') out_ += ',';
      const std::string_view quoted = field.quoted_name();
      const std::size_t escape = quoted.starts_with("\"$$") ? 1 : 0;
      out_ += '"';
      out_ += quoted.substr(1 + escape);
      out_ += ':';
      if (size_ != nullptr) *size_ += json_characters(quoted, buffer_).size() - escape + overhead;
      if (!value(field)) return false;
    }
    out_ += '}';
    return true;
  }

 private:
  bool value(Json json) {
    const Type type = stored_type(json);
    const std::string_view text = json.text();
    if (type == Type::map || type == Type::list) return document(json);
    if (type == Type::string) {
      out_.append("{\"S\":").append(text).push_back('}');
      if (size_ != nullptr) *size_ += json_characters(text, buffer_).size();
    } else if (type == Type::number && !text.contains('e')) {
      out_.append("{\"N\":\"").append(text).append("\"}");
      if (size_ != nullptr) *size_ += size_of_number(text);
    } else {
      Value decoded;
      if (!read_stored(json, decoded)) return false;
      append_wire(out_, decoded);
      if (size_ != nullptr) *size_ += size_of(decoded);
    }
    return true;
  }

  bool document(Json json) {
    if (size_ != nullptr) *size_ += document_overhead;
    if (json.is_object()) {
      out_ += "{\"M\":";
      if (!attributes(json, element_overhead)) return false;
      out_ += '}';
      return true;
    }
    out_ += "{\"L\":[";
    for (const Json element : json) {
      if (out_.back() != '[') out_ += ',';
      if (size_ != nullptr) *size_ += element_overhead;
      if (!value(element)) return false;
    }
    out_ += "]}";
    return true;
  }

  std::string& out_;
  std::size_t* size_;  // null if it is not wanted
  std::string buffer_;
};

}  // namespace

std::string to_stored(const Item& item) {
  std::string out;
  out.reserve(size_of(item) + 12 * item.size());
  append_stored_attributes(out, item);
  return out;
}

void append_stored(std::string& out, const Value& value) {
  if (is_wrapped(value.type)) out.append("{\"$").append(name(value.type)).append("\":");
  append_unwrapped(out, value);
  if (is_wrapped(value.type)) out += '}';
}

std::optional<Item> from_stored(std::string_view stored) {
  JsonTree tree;
  Item item;
  if (!tree.parse_object(stored) || !read_stored_attributes({tree, JsonTree::root}, item))
    return std::nullopt;
  return item;
}

std::optional<Value> value_from_stored(Json json) {
  Value value;
  if (!read_stored(json, value)) return std::nullopt;
  return value;
}

std::optional<Value> stored_attribute(const JsonTree& item, std::string_view attribute) {
  const std::optional<JsonTree::Node> found =
      attribute.starts_with('$') ? item.member(JsonTree::root, escaped_name(attribute))
                                 : item.member(JsonTree::root, attribute);
  if (!found) return std::nullopt;
  return value_from_stored({item, *found});
}

std::optional<std::string> project_stored(std::string_view stored,
                                          const std::vector<std::string>& attributes) {
  JsonTree tree;
  if (!tree.parse_object(stored)) return std::nullopt;
  std::string out = "{", buffer;
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node field) {
    std::string_view attribute = tree.name(field, buffer);
    if (attribute.starts_with('$')) attribute.remove_prefix(1);
    if (std::ranges::find(attributes, attribute) == attributes.end()) return;
    if (out.size() > 1) out += ',';
    out.append(tree.quoted_name(field)).append(1, ':').append(tree.text(field));
  });
  out += '}';
  return out;
}

bool append_stored_as_wire(std::string& out, std::string_view stored, std::size_t* size) {
  JsonTree tree;
  if (size != nullptr) *size = 0;
  return tree.parse_object(stored) && Transcoder(out, size).attributes({tree, JsonTree::root}, 0);
}

}  // namespace ouro::dynamodb
