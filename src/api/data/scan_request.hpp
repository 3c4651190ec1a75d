// What does a request for many keys ask for?
#pragma once

#include "api/http/problem.hpp"
#include "api/http/route.hpp"
#include "kv/scan/lister.hpp"

namespace ouro::api {

/// prefix, start, end, limit, cursor, values, reverse, order, r, consistency and timeout of the
/// query. Problem bad_parameter names the one that is out of range.
Checked<kv::List> read_list(const Call& call);

/// A parameter that is 0 or 1, such as `snapshot`; `wanted` if it is absent. Problem:
/// bad_parameter.
Checked<bool> wants_flag(const Call& call, std::string_view flag, bool wanted = false);

/// Whether the client prefers one stream of lines to pages.
bool wants_lines(const HttpHead& head);

/// The parameter `limit`. Problem: bad_parameter.
std::optional<Problem> read_list_limit(const std::string& value, std::size_t& limit);

}  // namespace ouro::api
