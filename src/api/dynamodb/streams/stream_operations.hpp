// The operations of DynamoDB Streams. Each is an OperationHandler.
#pragma once

#include "api/dynamodb/context.hpp"

#include <string>

namespace ouro::api::ddb {

Task<Expected<std::string>> list_streams(Context& context);
Task<Expected<std::string>> describe_stream(Context& context);
Task<Expected<std::string>> get_shard_iterator(Context& context);
Task<Expected<std::string>> get_records(Context& context);

}  // namespace ouro::api::ddb
