// ExpressionAttributeNames and ExpressionAttributeValues.
#pragma once

#include "dynamodb/json.hpp"
#include "dynamodb/value.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ouro::dynamodb {

constexpr std::size_t placeholder_size_max = 255;
/// Of all placeholders and what they stand for, and of the operands of one legacy parameter.
constexpr std::size_t substitutions_size_max = std::size_t{2} << 20;

/// The placeholders of one request, and which of them its expressions have used.
class Placeholders {
 public:
  /// Either may be absent.
  Status read(Json names, Json values);

  // Null if the placeholder is not defined.
  const std::string* use_name(std::string_view placeholder);
  const Value* use_value(std::string_view placeholder);

  Status check_all_used() const;

 private:
  struct Entry {
    Value value;  // a string, for a name
    bool used = false;
  };

  Status read_parameter(Json parameter, char sigil);

  std::map<std::string, Entry, std::less<>> entries_;
  std::size_t size_ = 0;
};

}  // namespace ouro::dynamodb
