// The id of a restore in a path or a query.
#pragma once

#include "api/http/problem.hpp"
#include "base/text.hpp"

#include <cstdint>
#include <string_view>

namespace ouro::api {

/// Problem: bad_parameter.
inline Checked<std::uint64_t> read_restore_id(std::string_view text) {
  const auto id = parse_integer<std::uint64_t>(text, 16);
  if (!id || *id == 0)
    return bad_parameter("the id of a restore is a hexadecimal number other than 0");
  return *id;
}

}  // namespace ouro::api
