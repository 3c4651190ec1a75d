#include "dynamodb/wire.hpp"

#include "base/base64.hpp"
#include "dynamodb/number.hpp"
#include "json/json_string.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::dynamodb {
namespace {

Error empty_set(Type type) {
  if (type == Type::binary_set) return invalid_parameter("Binary sets should not be empty");
  return invalid_parameter(type == Type::string_set ? "An string set  may not be empty"
                                                    : "An number set  may not be empty");
}

Error repeating_set(Json elements) {
  std::string listed, buffer;
  for (const Json element : elements)
    listed.append(", ").append(json_characters(element.text(), buffer));
  return invalid_parameter("Input collection [" + excerpt(listed.substr(2)) +
                           "] contains duplicates.");
}

Error not_one_type(std::string_view problem) {
  return validation_error(std::string("Supplied AttributeValue ").append(problem) +
                          ", must contain exactly one of the supported datatypes");
}

/// Reads one item or value, and counts its size on the way.
class WireReader {
 public:
  Status read_attributes(Json json, std::size_t level, Item& item) {
    if (!json.is_object()) return json.mismatch("an object");
    item.reserve(std::min(json.size(), item_size_max));
    for (const Json field : json) {
      Attribute& attribute = item.emplace_back();
      attribute.name = field.name();
      if (Status named = check_attribute_name(attribute.name); !named) return named;
      size_ += attribute.name.size();
      if (Status read = read_value(field, level, attribute.value); !read) return read;
    }
    sort_attributes(item);
    return {};
  }

  Status read_value(Json json, std::size_t level, Value& value) {
    if (level > value_nesting_max) return nested_too_deeply();
    if (json && !json.is_object()) return json.mismatch("an object");
    Json content;
    for (const Json field : json) {
      const std::optional<Type> type = type_named(json_characters(field.quoted_name(), buffer_));
      if (!type || !field) continue;
      if (content) return not_one_type("has more than one datatypes set");
      content = field;
      value.type = *type;
    }
    if (!content) return not_one_type("is empty");
    if (Status read = read_content(content, level, value); !read) return read;
    return charge(own_size_of(value) + (level > 1 ? element_overhead : 0));
  }

 private:
  Status charge(std::size_t size) {
    size_ += size;
    if (size_ <= item_size_max) return {};
    return validation_error("Item size has exceeded the maximum allowed size");
  }

  Status read_content(Json json, std::size_t level, Value& value) {
    if (is_ordered(value.type)) return read_scalar(json, value);
    if (value.type == Type::map) return read_attributes(json, level + 1, value.attributes);
    if (value.type == Type::boolean || value.type == Type::null) {
      const Result<bool> flag = json.boolean();
      if (!flag) return flag.error();
      if (value.type == Type::boolean)
        value.bytes = json.text();
      else if (!*flag)
        return invalid_parameter("Null attribute value types must have the value of true");
      return {};
    }
    if (!json.is_array()) return json.mismatch("an array");
    if (is_set(value.type)) return read_set(json, value);
    for (const Json element : json)
      if (Status read = read_value(element, level + 1, value.elements.emplace_back()); !read)
        return read;
    return {};
  }

  Status read_set(Json json, Value& set) {
    if (json.empty()) return empty_set(set.type);
    // Repeated empty elements have no size that would end the loop.
    if (json.size() > item_size_max) return charge(json.size());
    for (const Json each : json) {
      Value& element = set.elements.emplace_back(element_type(set.type), "");
      if (Status read = read_scalar(each, element); !read) return read;
      if (Status fits = charge(own_size_of(element)); !fits) return fits;
    }
    if (!sort_set(set)) return repeating_set(json);
    return {};
  }

  Status read_scalar(Json json, Value& value) {
    if (!json.is_string()) return json.mismatch("a string");
    const std::string_view text = json_characters(json.text(), buffer_);
    if (value.type == Type::string) {
      value.bytes = text;
    } else if (value.type == Type::number) {
      Result<std::string> number = canonical_number(text);
      if (!number) return number.error();
      value.bytes = std::move(*number);
    } else {
      ouro::Result<std::string> bytes = decode_base64(text, Base64::standard);
      if (!bytes) return serialization_error(bytes.error().message);
      value.bytes = std::move(*bytes);
    }
    return {};
  }

  std::size_t size_ = 0;
  std::string buffer_;
};

void append_wire_content(std::string& out, const Value& value) {
  if (value.type == Type::string) return append_json_string(out, value.bytes);
  if (value.type == Type::map) return append_wire(out, value.attributes);
  if (is_ordered(value.type)) {
    out.append(1, '"').append(text_of(value)).append(1, '"');
  } else if (value.type == Type::boolean) {
    out += value.bytes;
  } else if (value.type == Type::null) {
    out += "true";
  } else {
    out += '[';
    for (const Value& element : value.elements) {
      if (out.back() != '[') out += ',';
      is_set(value.type) ? append_wire_content(out, element) : append_wire(out, element);
    }
    out += ']';
  }
}

}  // namespace

Result<Value> parse_value(Json json) {
  Value value;
  if (const Status read = WireReader().read_value(json, 1, value); !read) return read.error();
  return value;
}

Result<Item> parse_item(Json json) {
  Item item;
  if (const Status read = WireReader().read_attributes(json, 1, item); !read) return read.error();
  return item;
}

void append_wire(std::string& out, const Value& value) {
  out.append("{\"").append(name(value.type)).append("\":");
  append_wire_content(out, value);
  out += '}';
}

void append_wire(std::string& out, const Item& item) {
  out += '{';
  for (const Attribute& attribute : item) {
    if (out.back() != '{') out += ',';
    append_json_string(out, attribute.name);
    out += ':';
    append_wire(out, attribute.value);
  }
  out += '}';
}

std::string text_of(const Value& scalar) {
  if (scalar.type == Type::binary) return encode_base64(scalar.bytes, Base64::standard);
  if (scalar.type != Type::number) return scalar.bytes;
  std::string text;
  append_plain_number(text, scalar.bytes);
  return text;
}

}  // namespace ouro::dynamodb
