// Random attribute values over few bytes and digits, so that equal ones and prefixes are common.
#pragma once

#include "base/random.hpp"
#include "dynamodb/number.hpp"
#include "dynamodb/value.hpp"

#include <array>
#include <string>

namespace ouro::dynamodb {

/// Not empty.
inline Value random_scalar(Type type, Random& random) {
  std::string bytes;
  for (std::uint64_t left = 1 + random.below(3); left > 0; --left) {
    if (type == Type::number) bytes += "0019"[random.below(4)];
    if (type == Type::binary) bytes += "\0\1/\xff"[random.below(4)];
    if (type == Type::string)
      bytes += std::array{"$", "B", "\"", "\1", "é", "{"}.at(random.below(6));
  }
  if (type != Type::number) return {type, bytes};
  if (random.one_in(2)) bytes.insert(0, 1, '-');
  bytes += std::array{"", "", "e-1", "e12", "e-14", "e123", "e-130"}.at(random.below(7));
  return {type, *canonical_number(bytes)};
}

inline Item random_item(Random& random, unsigned levels = 3);

inline Value random_value(Random& random, unsigned levels) {
  const auto type = static_cast<Type>(random.below(levels > 1 ? 10 : 8));
  if (is_ordered(type)) return random_scalar(type, random);
  Value value(type, "");
  if (type == Type::boolean) value.bytes = random.one_in(2) ? "true" : "false";
  if (type == Type::map) value.attributes = random_item(random, levels - 1);
  while (type == Type::list && !random.one_in(3))
    value.elements.push_back(random_value(random, levels - 1));
  while (is_set(type) && (value.elements.empty() || !sort_set(value)))
    value.elements = {random_scalar(element_type(type), random),
                      random_scalar(element_type(type), random)};
  return value;
}

inline Item random_item(Random& random, unsigned levels) {
  Item item;
  while (!random.one_in(4)) {
    const std::string attribute = random_scalar(Type::string, random).bytes;
    assign(item, attribute, random_value(random, levels));
  }
  return item;
}

}  // namespace ouro::dynamodb
