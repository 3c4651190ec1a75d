// Hides key names in node documents from users who may not see them.
#pragma once

#include "api/http/caller.hpp"
#include "api/monitoring/documents/document.hpp"

#include <string_view>

namespace ouro::api {

/// Removes from a node's document "slow", "hot-keys" or "anti-entropy" the names of the keys that
/// the caller may neither list nor read, and the members of sets that it may not read. Leaves other
/// documents as they are.
void hide_key_names(std::string_view name, NodeDocument& document, const Caller& caller);

}  // namespace ouro::api
