// The operations that read and write items. Each is an OperationHandler.
#pragma once

#include "api/dynamodb/context.hpp"

#include <cstddef>
#include <string>

namespace ouro::api::ddb {

/// How often a request is sent to the shards while they refuse its table's definition as outdated.
constexpr std::size_t table_attempts_max = 3;

// item_operations.cpp
Task<Expected<std::string>> get_item(Context& context);
Task<Expected<std::string>> put_item(Context& context);
Task<Expected<std::string>> update_item(Context& context);
Task<Expected<std::string>> delete_item(Context& context);
Task<Expected<std::string>> batch_get_item(Context& context);
Task<Expected<std::string>> batch_write_item(Context& context);
Task<Expected<std::string>> transact_get_items(Context& context);
Task<Expected<std::string>> transact_write_items(Context& context);

// page_operations.cpp
Task<Expected<std::string>> query_items(Context& context);
Task<Expected<std::string>> scan_items(Context& context);

}  // namespace ouro::api::ddb
