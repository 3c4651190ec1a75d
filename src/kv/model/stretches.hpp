// What does a stream record say, stretch by stretch?
#pragma once

#include "base/result.hpp"
#include "kv/model/passed.hpp"

#include <string_view>
#include <vector>

namespace ouro::kv {

/// All stretches of a row that Passed::encode() wrote, in no order that means anything. Error
/// corruption as Passed::decode().
Result<std::vector<Stretch>> stretches_of(std::string_view record);

}  // namespace ouro::kv
