// Attribute values and items, with DynamoDB's rules for their size and order.
#pragma once

#include "dynamodb/error.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::dynamodb {

/// By size_of().
constexpr std::size_t item_size_max = 400 * 1024;
constexpr std::size_t attribute_name_size_max = 65'535;
/// A top-level attribute is at level 1.
constexpr std::size_t value_nesting_max = 32;

enum class Type : std::uint8_t {
  string,
  number,
  binary,
  string_set,
  number_set,
  binary_set,
  boolean,
  null,
  list,
  map
};

/// "S", "NS", "BOOL" and so on.
std::string_view name(Type type);
std::optional<Type> type_named(std::string_view text);
/// Whether values of the type have an order, and can therefore be keys.
constexpr bool is_ordered(Type type) { return type <= Type::binary; }
constexpr bool is_set(Type type) { return type >= Type::string_set && type <= Type::binary_set; }
/// Requires a set.
Type element_type(Type set);

struct Attribute;
/// Sorted by name, without repetitions.
using Item = std::vector<Attribute>;

/// Equal values have the same representation.
struct Value {
  Value();
  Value(Type of, std::string scalar);

  Type type = Type::null;
  /// The bytes of a string or a binary, a canonical number (number.hpp), or "true" or "false".
  std::string bytes;
  std::vector<Value> elements;  ///< Of a list, or of a set, which is sorted by precedes().
  Item attributes;              ///< Of a map.

  bool operator==(const Value& other) const;
};

struct Attribute {
  std::string name{};
  Value value;

  bool operator==(const Attribute&) const = default;
};

inline Value::Value() = default;
inline Value::Value(Type of, std::string scalar) : type(of), bytes(std::move(scalar)) {}

/// Null if there is no such attribute.
const Value* find(const Item& item, std::string_view attribute);
Value* find(Item& item, std::string_view attribute);
/// Adds or replaces an attribute.
void assign(Item& item, std::string_view attribute, Value value);
Status check_attribute_name(std::string_view attribute);

void sort_attributes(Item& item);
/// False if an element repeats.
bool sort_set(Value& set);

/// Unordered unless both have the same ordered type.
std::partial_ordering compare(const Value& a, const Value& b);
inline bool precedes(const Value& a, const Value& b) { return std::is_lt(compare(a, b)); }

/// The bytes that count toward DynamoDB's limits and capacity units.
std::size_t size_of(const Value& value);
std::size_t size_of(const Item& item);
/// The same without the elements or attributes, and what each of those adds in a list or a map.
std::size_t own_size_of(const Value& value);
constexpr std::size_t element_overhead = 1;
constexpr std::size_t document_overhead = 3;  ///< The size of an empty list or map.

/// 1, unless the value is a list or a map with contents.
std::size_t levels_of(const Value& value);
Error nested_too_deeply();

}  // namespace ouro::dynamodb
