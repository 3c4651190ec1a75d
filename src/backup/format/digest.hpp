// SHA-256, HMAC-SHA-256 and hexadecimal text.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::backup {

using Digest = std::array<char, 32>;

inline std::string_view view_of(const Digest& digest) { return {digest.data(), digest.size()}; }

Digest sha256(std::string_view bytes);
Digest hmac_sha256(std::string_view key, std::string_view bytes);

/// Lower case.
std::string to_hex(std::string_view bytes);
/// Accepts exactly 64 lower-case digits.
std::optional<Digest> digest_from_hex(std::string_view text);

}  // namespace ouro::backup
