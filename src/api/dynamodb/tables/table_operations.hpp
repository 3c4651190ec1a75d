// The operations on tables and on the account. Each is an OperationHandler.
#pragma once

#include "api/dynamodb/context.hpp"

#include <string>

namespace ouro::api::ddb {

Task<Expected<std::string>> create_table(Context& context);
Task<Expected<std::string>> describe_table(Context& context);
Task<Expected<std::string>> update_table(Context& context);
Task<Expected<std::string>> delete_table(Context& context);
Task<Expected<std::string>> list_tables(Context& context);
Task<Expected<std::string>> tag_resource(Context& context);
Task<Expected<std::string>> untag_resource(Context& context);
Task<Expected<std::string>> list_tags_of_resource(Context& context);
Task<Expected<std::string>> update_time_to_live(Context& context);
Task<Expected<std::string>> describe_time_to_live(Context& context);
Task<Expected<std::string>> describe_continuous_backups(Context& context);
Task<Expected<std::string>> update_continuous_backups(Context& context);
Task<Expected<std::string>> list_backups(Context& context);
Task<Expected<std::string>> describe_kinesis_destination(Context& context);
Task<Expected<std::string>> describe_contributor_insights(Context& context);
Task<Expected<std::string>> describe_limits(Context& context);
Task<Expected<std::string>> describe_endpoints(Context& context);

}  // namespace ouro::api::ddb
