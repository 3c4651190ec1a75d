// The response bodies of the operations on tables. Pure.
#pragma once

#include "cluster/state/tables.hpp"
#include "strong/table_survey.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {
struct FollowedBucket;
}

namespace ouro::api::ddb {

/// DynamoDB's TableDescription, as the only member `member` of an object.
[[nodiscard]] std::string table_description_json(std::string_view member, std::string_view bucket,
                                                 const cluster::TableDefinition& table,
                                                 const strong::TableSurvey& sizes);
[[nodiscard]] std::string table_names_json(const std::vector<std::string>& names, bool more);
[[nodiscard]] std::string table_tags_json(const cluster::TableDefinition& table);
[[nodiscard]] std::string ttl_description_json(const cluster::TableDefinition& table);
[[nodiscard]] std::string ttl_specification_json(std::string_view attribute, bool enabled);
/// `followed` is null unless a backup follower has reported the bucket.
[[nodiscard]] std::string continuous_backups_json(const cluster::TableDefinition& table,
                                                  const cluster::FollowedBucket* followed);
[[nodiscard]] std::string kinesis_destinations_json(const cluster::TableDefinition& table);
/// `index` may be empty.
[[nodiscard]] std::string contributor_insights_json(const cluster::TableDefinition& table,
                                                    std::string_view index);
[[nodiscard]] std::string endpoints_json(std::string_view address);

/// The body of GET /v1/tables/{bucket}.
[[nodiscard]] std::string table_list_json(const std::vector<cluster::SharedTable>& tables,
                                          const strong::TableSurvey& sizes);

}  // namespace ouro::api::ddb
