#include "dynamodb/value.hpp"

#include "base/check.hpp"
#include "dynamodb/number.hpp"

#include <algorithm>
#include <array>

namespace ouro::dynamodb {
namespace {

constexpr std::array<std::string_view, 10> type_names = {"S",  "N",    "B",    "SS", "NS",
                                                         "BS", "BOOL", "NULL", "L",  "M"};

auto place_of(auto& item, std::string_view attribute) {
  return std::partition_point(item.begin(), item.end(),
                              [attribute](const Attribute& each) { return each.name < attribute; });
}

}  // namespace

std::string_view name(Type type) { return type_names.at(static_cast<std::size_t>(type)); }

std::optional<Type> type_named(std::string_view text) {
  const auto* const found = std::ranges::find(type_names, text);
  if (found == type_names.end()) return std::nullopt;
  return static_cast<Type>(found - type_names.begin());
}

Type element_type(Type set) {
  check(is_set(set));
  if (set == Type::string_set) return Type::string;
  return set == Type::number_set ? Type::number : Type::binary;
}

bool Value::operator==(const Value& other) const {
  return type == other.type && bytes == other.bytes && elements == other.elements &&
         attributes == other.attributes;
}

const Value* find(const Item& item, std::string_view attribute) {
  const auto at = place_of(item, attribute);
  return at != item.end() && at->name == attribute ? &at->value : nullptr;
}

Value* find(Item& item, std::string_view attribute) {
  return const_cast<Value*>(find(std::as_const(item), attribute));
}

void assign(Item& item, std::string_view attribute, Value value) {
  const auto at = place_of(item, attribute);
  if (at != item.end() && at->name == attribute)
    at->value = std::move(value);
  else
    item.insert(at, {std::string(attribute), std::move(value)});
}

void sort_attributes(Item& item) {
  if (!std::ranges::is_sorted(item, {}, &Attribute::name))
    std::ranges::sort(item, {}, &Attribute::name);
}

bool sort_set(Value& set) {
  if (!std::ranges::is_sorted(set.elements, precedes)) std::ranges::sort(set.elements, precedes);
  return std::ranges::adjacent_find(set.elements) == set.elements.end();
}

std::partial_ordering compare(const Value& a, const Value& b) {
  if (a.type != b.type || !is_ordered(a.type)) return std::partial_ordering::unordered;
  return a.type == Type::number ? compare_numbers(a.bytes, b.bytes) : a.bytes <=> b.bytes;
}

std::size_t own_size_of(const Value& value) {
  if (value.type == Type::number) return size_of_number(value.bytes);
  if (value.type == Type::boolean || value.type == Type::null) return 1;
  return value.type == Type::list || value.type == Type::map ? document_overhead
                                                             : value.bytes.size();
}

std::size_t size_of(const Value& value) {
  std::size_t size = own_size_of(value) + size_of(value.attributes);
  for (const Value& element : value.elements) size += size_of(element);
  if (is_set(value.type)) return size;
  return size + element_overhead * (value.elements.size() + value.attributes.size());
}

std::size_t size_of(const Item& item) {
  std::size_t size = 0;
  for (const Attribute& attribute : item) size += attribute.name.size() + size_of(attribute.value);
  return size;
}

std::size_t levels_of(const Value& value) {
  if (is_set(value.type)) return 1;
  std::size_t below = 0;
  for (const Value& element : value.elements) below = std::max(below, levels_of(element));
  for (const Attribute& each : value.attributes) below = std::max(below, levels_of(each.value));
  return 1 + below;
}

Error nested_too_deeply() {
  return validation_error(
      "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels "
      "beyond supported limit");
}

Status check_attribute_name(std::string_view attribute) {
  if (attribute.empty()) return invalid_parameter("Empty attribute name");
  if (attribute.size() > attribute_name_size_max)
    return invalid_parameter("Attribute name is too large, must be less than 65536 bytes");
  return {};
}

}  // namespace ouro::dynamodb
