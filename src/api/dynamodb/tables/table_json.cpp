#include "api/dynamodb/tables/table_json.hpp"

#include "api/dynamodb/streams/stream_names.hpp"
#include "api/dynamodb/tables/key_schema_json.hpp"
#include "api/dynamodb/tables/schema_parameters.hpp"
#include "api/dynamodb/tables/table_requests.hpp"
#include "api/http/json_parts.hpp"
#include "base/hash.hpp"
#include "cluster/state/follower.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::api::ddb {
namespace {

std::string key_type_name(cluster::KeyType type) { return {static_cast<char>(type)}; }

void put_throughput(Json& owner, const cluster::Throughput& throughput) {
  owner["ProvisionedThroughput"] = {{"NumberOfDecreasesToday", 0},
                                    {"ReadCapacityUnits", throughput.provisioned.read},
                                    {"WriteCapacityUnits", throughput.provisioned.write}};
  if (throughput.on_demand.read != 0)
    owner["OnDemandThroughput"]["MaxReadRequestUnits"] = throughput.on_demand.read;
  if (throughput.on_demand.write != 0)
    owner["OnDemandThroughput"]["MaxWriteRequestUnits"] = throughput.on_demand.write;
  owner["WarmThroughput"] = {{"ReadUnitsPerSecond", throughput.warm.read},
                             {"WriteUnitsPerSecond", throughput.warm.write},
                             {"Status", "ACTIVE"}};
}

Json index_description(const cluster::TableIndex& index, const std::string& arn,
                       cluster::TablePhase phase, const strong::ShardContents& size) {
  constexpr std::array projections{"ALL", "KEYS_ONLY", "INCLUDE"};
  Json described{{"IndexName", index.name},
                 {"IndexArn", arn + "/index/" + index.name},
                 {"KeySchema", key_schema_json(index.key)},
                 {"ItemCount", size.keys},
                 {"IndexSizeBytes", size.bytes}};
  described["Projection"]["ProjectionType"] =
      projections.at(static_cast<std::size_t>(index.projection));
  if (!index.included.empty()) described["Projection"]["NonKeyAttributes"] = index.included;
  if (index.local) return described;
  described["IndexStatus"] = index.ready ? "ACTIVE" : "CREATING";
  if (phase == cluster::TablePhase::deleting) described["IndexStatus"] = "DELETING";
  if (phase == cluster::TablePhase::active && !index.ready) described["Backfilling"] = true;
  put_throughput(described, index.throughput);
  return described;
}

void put_stream_and_encryption(Json& described, std::string_view bucket,
                               const cluster::TableDefinition& table) {
  if (table.stream_pending && table.phase == cluster::TablePhase::active)
    described["TableStatus"] = "UPDATING";
  if (table.stream)
    described["StreamSpecification"] = {{"StreamEnabled", true},
                                        {"StreamViewType", stream_view_name(table.stream->view)}};
  if (table.latest_stream_ms != 0) {
    described["LatestStreamArn"] = stream_arn(bucket, table.name, table.latest_stream_ms);
    described["LatestStreamLabel"] = stream_label(table.latest_stream_ms);
  }
  if (table.protection.encrypted)
    described["SSEDescription"] = {{"Status", "ENABLED"}, {"SSEType", "KMS"}};
  if (!table.protection.kms_key.empty())
    described["SSEDescription"]["KMSMasterKeyArn"] = table.protection.kms_key;
}

/// In the form of a UUID.
std::string table_id_text(const cluster::TableDefinition& table) {
  std::string text = hex16(table.id) + hex16(hash64(table.name, table.id));
  for (const std::size_t at : {20U, 16U, 12U, 8U}) text.insert(at, 1, '-');
  return text;
}

/// What a table and an index have in common in the native API.
Json native_summary(const auto& keyed, const char* state, const strong::TableSurvey& sizes) {
  const auto attribute_json = [](const cluster::KeyAttribute& attribute) {
    return Json{{"name", attribute.name}, {"type", key_type_name(attribute.type)}};
  };
  Json summary{{"name", keyed.name},
               {"state", state},
               {"partition_key", attribute_json(keyed.key.partition().front())}};
  if (!keyed.key.sort().empty()) summary["sort_key"] = attribute_json(keyed.key.sort().front());
  if (keyed.key.is_composite()) {
    for (const cluster::KeyAttribute& attribute : keyed.key.partition())
      summary["partition_keys"].push_back(attribute_json(attribute));
    for (const cluster::KeyAttribute& attribute : keyed.key.sort())
      summary["sort_keys"].push_back(attribute_json(attribute));
  }
  if (!sizes.measured) return summary;
  summary["items"] = sizes.of(keyed.id).contents.keys;
  summary["bytes"] = sizes.of(keyed.id).contents.bytes;
  return summary;
}

}  // namespace

std::string table_description_json(std::string_view member, std::string_view bucket,
                                   const cluster::TableDefinition& table,
                                   const strong::TableSurvey& sizes) {
  constexpr std::array phases{"CREATING", "ACTIVE", "DELETING"};
  const std::string arn = table_arn(bucket, table.name);
  const std::uint64_t created_ms = table.created_us / 1000;
  Json described{{"TableName", table.name},
                 {"TableStatus", phases.at(static_cast<std::size_t>(table.phase))},
                 {"TableArn", arn},
                 {"TableId", table_id_text(table)},
                 {"CreationDateTime", static_cast<double>(created_ms) / 1000},
                 {"KeySchema", key_schema_json(table.key)},
                 {"ItemCount", sizes.of(table.id).contents.keys},
                 {"TableSizeBytes", sizes.of(table.id).contents.bytes},
                 {"DeletionProtectionEnabled", table.deletion_protection}};
  for (const cluster::KeyAttribute& attribute : key_attributes_of(table))
    described["AttributeDefinitions"].push_back(
        Json{{"AttributeName", attribute.name}, {"AttributeType", key_type_name(attribute.type)}});
  described["BillingModeSummary"]["BillingMode"] =
      table.pay_per_request ? "PAY_PER_REQUEST" : "PROVISIONED";
  put_throughput(described, table.throughput);
  put_stream_and_encryption(described, bucket, table);
  if (!table.table_class.empty()) described["TableClassSummary"]["TableClass"] = table.table_class;
  for (const cluster::TableIndex& index : table.indexes)
    described[index.local ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes"].push_back(
        index_description(index, arn, table.phase, sizes.of(index.id).contents));
  return dump_json(Json{{member, std::move(described)}});
}

std::string table_names_json(const std::vector<std::string>& names, bool more) {
  Json document{{"TableNames", names}};
  if (more) document["LastEvaluatedTableName"] = names.back();
  return dump_json(document);
}

std::string table_tags_json(const cluster::TableDefinition& table) {
  Json tags = Json::array();
  for (const auto& [key, value] : table.tags) tags.push_back(Json{{"Key", key}, {"Value", value}});
  return dump_json(Json{{"Tags", std::move(tags)}});
}

std::string ttl_description_json(const cluster::TableDefinition& table) {
  Json described{{"TimeToLiveStatus", table.ttl ? "ENABLED" : "DISABLED"}};
  if (table.ttl) described["AttributeName"] = table.ttl->attribute;
  return dump_json(Json{{"TimeToLiveDescription", std::move(described)}});
}

std::string ttl_specification_json(std::string_view attribute, bool enabled) {
  return dump_json(
      Json{{"TimeToLiveSpecification", {{"Enabled", enabled}, {"AttributeName", attribute}}}});
}

std::string continuous_backups_json(const cluster::TableDefinition& table,
                                    const cluster::FollowedBucket* followed) {
  const bool enabled = table.protection.recovery_days != 0;
  const char* const status = enabled ? "ENABLED" : "DISABLED";
  Json recovery{{"PointInTimeRecoveryStatus", status}};
  if (enabled) recovery["RecoveryPeriodInDays"] = table.protection.recovery_days;
  if (enabled && followed != nullptr && followed->earliest_us != 0 &&
      followed->latest_us >= table.created_us) {
    recovery["EarliestRestorableDateTime"] =
        static_cast<double>(std::max(followed->earliest_us, table.created_us)) / 1e6;
    recovery["LatestRestorableDateTime"] = static_cast<double>(followed->latest_us) / 1e6;
  }
  return dump_json(Json{{"ContinuousBackupsDescription",
                         {{"ContinuousBackupsStatus", status},
                          {"PointInTimeRecoveryDescription", std::move(recovery)}}}});
}

std::string kinesis_destinations_json(const cluster::TableDefinition& table) {
  return dump_json(
      Json{{"TableName", table.name}, {"KinesisDataStreamDestinations", Json::array()}});
}

std::string contributor_insights_json(const cluster::TableDefinition& table,
                                      std::string_view index) {
  Json described{{"TableName", table.name}, {"ContributorInsightsStatus", "DISABLED"}};
  if (!index.empty()) described["IndexName"] = index;
  return dump_json(described);
}

std::string endpoints_json(std::string_view address) {
  constexpr unsigned day_minutes = 1440;
  Json document;
  document["Endpoints"].push_back(
      Json{{"Address", address}, {"CachePeriodInMinutes", day_minutes}});
  return dump_json(document);
}

std::string table_list_json(const std::vector<cluster::SharedTable>& tables,
                            const strong::TableSurvey& sizes) {
  constexpr std::array phases{"creating", "active", "deleting"};
  Json list = Json::array();
  for (const cluster::SharedTable& table : tables) {
    Json summary = native_summary(*table, phases.at(static_cast<std::size_t>(table->phase)), sizes);
    if (table->ttl) summary["ttl_attribute"] = table->ttl->attribute;
    summary["indexes"] = Json::array();
    for (const cluster::TableIndex& index : table->indexes) {
      summary["indexes"].push_back(
          native_summary(index, index.ready ? "active" : "creating", sizes));
      summary["indexes"].back()["local"] = index.local;
    }
    list.push_back(std::move(summary));
  }
  return dump_json(Json{{"tables", std::move(list)}});
}

}  // namespace ouro::api::ddb
