// Which build is this?
#pragma once

#include <string_view>

namespace ouro::api {

/// Such as "0.1.0".
std::string_view version();

}  // namespace ouro::api
