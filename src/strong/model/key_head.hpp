// The head of a KeyRow: what stays in a table file when its value goes to a value file.
#pragma once

#include "base/shared_bytes.hpp"
#include "strong/model/rows.hpp"

#include <optional>

namespace ouro::strong {

/// Decodes a whole KeyRow, or its head followed by a slice of its value
/// (engine::ReadOptions::body).
std::optional<KeyRow> decode_key_row(const SharedBytes& bytes);

}  // namespace ouro::strong
