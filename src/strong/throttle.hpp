// How a leader says that it sheds writes for the sake of a replica that is catching up.
#pragma once

#include <string_view>

namespace ouro::strong {

/// The detail of that `overloaded` failure. The receiving node does not repeat such a write, which
/// would undo the throttle. Leaders of all releases send this text and no other mark, so it must
/// not change.
constexpr std::string_view throttled_detail =
    "writes are slowed down until a replica has caught up";

}  // namespace ouro::strong
