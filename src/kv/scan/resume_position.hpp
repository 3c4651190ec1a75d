// Where a scan in token order continues, in a form that a client may see.
#pragma once

#include "kv/scan/page.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

struct ScannedKeys {
  std::string_view bucket;
  std::uint64_t generation = 0;
  const KeyFilter& filter;
};

/// A scan stops at whatever row comes next, which may be a key of another bucket or prefix. Returns
/// `stop` if it is a key that the scan wants, and otherwise a position that holds neither that
/// key's name nor, where there is room, its exact token.
///
/// `passed` is the later of the position where the page began and its last key. The result is after
/// `passed`, and no wanted key lies between `stop` and a later result.
std::string resume_position(std::string_view stop, std::string_view passed,
                            const ScannedKeys& wanted);

}  // namespace ouro::kv
