// Finds the definition of the table that a request for items names.
#pragma once

#include "api/dynamodb/context.hpp"
#include "cluster/state/tables.hpp"

#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// The table as this node knows it. Null unless it is active.
[[nodiscard]] cluster::SharedTable known_table(const Context& context, std::string_view name);

/// The active table as the metadata's leader and the shards know it; never null. Call it before
/// reporting that a table or an index is missing or not ready, and after FailureCode::no_table.
/// Fails with ResourceNotFoundException, or with a 503 if the metadata has no leader.
Task<Expected<cluster::SharedTable>> consult_table(const Context& context, std::string name);

}  // namespace ouro::api::ddb
