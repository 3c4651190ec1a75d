// Case-insensitive comparison of text.
#pragma once

#include <string>
#include <string_view>

namespace ouro::kv {

/// The simple case folding of Unicode 15.0, whichever later version the library has: stored index
/// rows are found by computing them again. `text` must be valid UTF-8.
std::string fold_case(std::string_view text);

}  // namespace ouro::kv
