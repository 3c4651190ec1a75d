// Names as values in a logfmt line. Free text is always quoted instead, with fmt's {:?}.
#pragma once

#include <string>
#include <string_view>

namespace ouro {

/// `name`, in quotes only if it needs them. The log's formatter escapes control characters.
inline std::string log_value(std::string_view name) {
  if (!name.empty() && name.find_first_of(" \"=\\") == std::string_view::npos)
    return std::string(name);
  std::string value = "\"";
  for (const char c : name) {
    if (c == '"' || c == '\\') value += '\\';
    value += c;
  }
  return value + '"';
}

}  // namespace ouro
