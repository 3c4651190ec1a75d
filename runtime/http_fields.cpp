#include "runtime/http_fields.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <limits>

namespace ouro {

char* HttpFields::extend(std::size_t name_size, std::size_t value_size) {
  // Enough for the response to a GET.
  constexpr std::size_t usual_size = 512, usual_count = 12;
  const std::size_t begin = text().size();
  const std::size_t end = begin + name_size + value_size + 4;
  if (end > text_.size()) {
    check(end <= std::numeric_limits<std::uint32_t>::max() / 2);
    text_.resize(std::max(usual_size, 2 * end));
    lines_.reserve(usual_count);
  }
  lines_.push_back({static_cast<std::uint32_t>(name_size), static_cast<std::uint32_t>(end)});
  return text_.data() + begin;
}

std::string_view HttpFields::find(std::string_view name) const {
  for (const auto& [field, value] : *this)
    if (field == name) return value;
  return {};
}

}  // namespace ouro
