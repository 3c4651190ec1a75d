// Parses the conditions of a write to a strong bucket. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "strong/request.hpp"

#include <string_view>

namespace ouro::api {

/// An ETag, a lease id or a token, bare, quoted or weak. Other text gives 0, which matches nothing.
strong::Revision revision_or_zero(std::string_view text);

/// The value of If-Match or If-None-Match.
strong::EtagList parse_etags(std::string_view list);

/// The value of If-Fence, "lock=NAME;token=T", or "NAME:T" as in OURO_FENCE. Problem: bad_fence.
Checked<strong::Fence> parse_fence(std::string_view text);

}  // namespace ouro::api
