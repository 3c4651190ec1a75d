// Finds the claims of a key whose value was unreadable when it was replaced (rule U6).
#pragma once

#include "strong/leader/term_context.hpp"

#include <string>
#include <vector>

namespace ouro::strong {

/// Serves one page of this shard's claims.
void find_claims(TermContext& term, CallHandle call, FindClaimsCall request);

/// Replaces each wildcard among `claims` with the claims in all shards for which it stands. Fails
/// if a shard is unavailable or splits meanwhile. Without wildcards, `done` is called at once.
void expand_wildcards(TermContext& term, std::vector<std::string> claims,
                      std::move_only_function<void(Outcome<std::vector<std::string>>)> done);

}  // namespace ouro::strong
