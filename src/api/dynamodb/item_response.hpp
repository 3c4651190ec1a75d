// The responses to requests for items. Pure.
#pragma once

#include "api/dynamodb/item_request.hpp"

#include <string>

namespace ouro::api::ddb {

/// Whether the response has ItemCollectionMetrics for this action, which has run.
bool reports_collection(const ItemRequest& request, const ItemAction& action);

/// The body for a request that has run.
Expected<std::string> item_response(const ItemRequest& request);

}  // namespace ouro::api::ddb
