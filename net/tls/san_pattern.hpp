// Matching a certificate's subject alternative names against patterns. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace ouro::net {

enum class SanType : std::uint8_t { dns, uri };

/// Whether `name` matches one of the comma-separated `patterns`. A pattern with "://" applies to
/// URIs, any other to DNS names, without regard to case. `*` matches any characters within one
/// label of a DNS name or one path segment of a URI.
bool san_matches(std::string_view patterns, SanType type, std::string_view name);

}  // namespace ouro::net
