// The compare `where`: whether a key's value matches the conditions of a query. Pure.
#pragma once

#include "strong/request.hpp"

#include <optional>
#include <string_view>

namespace ouro::strong {

/// Fails with invalid_argument if `compare` is a malformed `where`.
std::optional<Failure> check_where(const Compare& compare);

/// A value that is no JSON object matches nothing.
Outcome<bool> where_passes(const Compare& compare, std::string_view value);

}  // namespace ouro::strong
