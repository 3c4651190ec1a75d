// How does a cursor survive its way through a client's hands?
//
// Pure. Lists and watches both give out cursors: bytes with a version in front and a checksum
// behind, as text that may stand in a query.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

constexpr char cursor_version = 1;

/// 32 bits that differ where the bytes do. `kind` sets lists and watches apart.
std::uint32_t cursor_hash(std::string_view bytes, std::uint64_t kind);

/// `bytes` begin with cursor_version. Gives base64url characters.
std::string seal_cursor(std::string bytes, std::uint64_t kind);

/// The inverse, without the version. Errors: corruption if it is damaged or of another kind,
/// unsupported if a later version made it.
Result<std::string> open_cursor(std::string_view token, std::uint64_t kind);

/// The same for a kind of cursor with versions 1 to `newest`. The version stays the first byte.
Result<std::string> open_versioned_cursor(std::string_view token, std::uint64_t kind, char newest);

/// What is said of a cursor whose bytes make no sense although their checksum fits.
Error damaged_cursor();

}  // namespace ouro::kv
