#include "base/json_numbers.hpp"

#include "base/decimal.hpp"

#include <cstddef>

namespace ouro {

ExtractedNumbers extract_numbers(std::string_view json) {
  ExtractedNumbers result;
  bool in_string = false;
  while (!json.empty()) {
    const char c = json.front();
    const bool numeric = !in_string && (c == '-' || (c >= '0' && c <= '9'));
    const std::size_t size = numeric     ? json.find_first_not_of("0123456789+-.eE")
                             : c == '\\' ? 2
                                         : 1;
    const std::string_view token = json.substr(0, size);
    json.remove_prefix(token.size());
    if (c == '"') in_string = !in_string;
    if (numeric && Decimal::parse(token)) {
      result.json += std::to_string(result.numbers.size());
      result.numbers.push_back(token);
    } else {
      result.json += token;
    }
  }
  return result;
}

}  // namespace ouro
