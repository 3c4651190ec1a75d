// TTLs and times as the REST API writes them.
#pragma once

#include <ouro/sdk/outcome.hpp>
#include <ouro/sdk/value.hpp>
#include <ouro/sdk/watch.hpp>

#include <optional>
#include <string>

namespace ouro::sdk {

/// Fails with invalid_argument if the options both set a TTL and keep it.
Outcome<void> check_ttl(const WriteOptions& options);

/// Parses "2026-01-05T10:00:02.000Z". Nothing for empty text; fails with bad_response otherwise.
Outcome<std::optional<Expiry>> parse_expiry(const std::string& text);
/// The same, with up to six decimals.
Outcome<std::optional<CommitTime>> parse_commit_time(const std::string& text);
std::string commit_time_text(CommitTime time);

}  // namespace ouro::sdk
