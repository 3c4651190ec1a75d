// Lets a JSON library that rounds numbers, or rejects large ones, read a text with exact numbers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ouro {

struct ExtractedNumbers {
  std::string json;                       ///< Each number is replaced with its index in `numbers`.
  std::vector<std::string_view> numbers;  ///< Parts of the original text.
};

/// Accepts any text. What Decimal::parse() rejects stays in place.
ExtractedNumbers extract_numbers(std::string_view json);

}  // namespace ouro
