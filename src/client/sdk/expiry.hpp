// TTLs and expiry times as the REST API writes them.
#pragma once

#include <ouro/sdk/outcome.hpp>
#include <ouro/sdk/value.hpp>

#include <optional>
#include <string>

namespace ouro::sdk {

/// Fails with invalid_argument if the options both set a TTL and keep it.
Outcome<void> check_ttl(const WriteOptions& options);

/// Parses "2026-01-05T10:00:02.000Z". Nothing for empty text; fails with bad_response otherwise.
Outcome<std::optional<Expiry>> parse_expiry(const std::string& text);

}  // namespace ouro::sdk
