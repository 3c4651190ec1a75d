// Places the commas of JSON that is written straight into a string. Both functions return `out`.
#pragma once

#include "api/http/json_text.hpp"

#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// `out` must end inside an array or an object.
inline std::string& begin_element(std::string& out) {
  if (out.back() != '[' && out.back() != '{') out += ',';
  return out;
}

inline std::string& begin_member(std::string& out, std::string_view name) {
  put_json_text(begin_element(out), name);
  return out += ':';
}

}  // namespace ouro::api::ddb
