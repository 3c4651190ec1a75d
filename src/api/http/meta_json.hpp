// The user's metadata of a value as a JSON object.
#pragma once

#include "api/http/json_parts.hpp"

#include <string_view>

namespace ouro::api {

/// The members are in stored order. A repeated name has its last value.
Json meta_json(std::string_view meta);

}  // namespace ouro::api
