// The contract of all routes, api/openapi.yaml, as the build put it into the program.
#pragma once

#include <string_view>

namespace ouro::api {

std::string_view openapi_yaml();
std::string_view openapi_json();

}  // namespace ouro::api
