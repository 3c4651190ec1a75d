#include "api/dynamodb/tables/table_requests.hpp"

#include "api/dynamodb/tables/schema_parameters.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

using cluster::TableDefinition;

/// The parameters of UpdateTable.
struct TableUpdate {
  TableSettings settings{};
  AttributeDefinitions attributes{};
  std::vector<std::string> deleted{};
  std::vector<std::pair<std::string, ThroughputChange>> updated{};
  std::vector<IndexParameters> created{};
};

void read_index_update(Parameter in, TableUpdate& update) {
  in.allow({"Create", "Update", "Delete"});
  if (!in["Create"] && !in["Update"] && !in["Delete"])
    in.violates("Member must have Create, Update or Delete");
  if (in["Create"]) update.created.push_back(read_index_parameters(in["Create"], false));
  if (const Parameter changed = in["Update"]) {
    changed.allow({"IndexName", "ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput"});
    std::string name = changed["IndexName"].required().resource_name();
    update.updated.emplace_back(std::move(name), read_throughput(changed));
  }
  if (const Parameter deleted = in["Delete"]) {
    deleted.allow({"IndexName"});
    update.deleted.push_back(deleted["IndexName"].required().resource_name());
  }
}

std::optional<ApiError> update_global_indexes(TableDefinition& table, const TableUpdate& update) {
  const auto find = [&table](const std::string& name) {
    return std::ranges::find_if(table.indexes, [&name](const cluster::TableIndex& index) {
      return !index.local && index.name == name;
    });
  };
  const auto missing = [&table](const std::string& name) {
    return not_found("Requested resource not found: Index " + name + " for table " + table.name);
  };
  for (const std::string& name : update.deleted) {
    if (find(name) == table.indexes.end()) return missing(name);
    table.indexes.erase(find(name));
  }
  for (const auto& [name, throughput] : update.updated) {
    if (find(name) == table.indexes.end()) return missing(name);
    throughput.apply(find(name)->throughput);
  }
  AttributeDefinitions attributes = key_attributes_of(table);
  for (const cluster::KeyAttribute& given : update.attributes) {
    const auto known = std::ranges::find(attributes, given.name, &cluster::KeyAttribute::name);
    if (known == attributes.end())
      attributes.push_back(given);
    else if (known->type != given.type)
      return invalid_parameter("The type of the key attribute " + given.name + " cannot change");
  }
  for (const IndexParameters& given : update.created) {
    if (table.index(given.index.name) != nullptr)
      return invalid("Attempting to create an index which already exists");
    if (auto error = add_index(table, given, attributes)) return error;
  }
  return std::nullopt;
}

std::optional<ApiError> apply_table_update(TableDefinition& table, const TableUpdate& update) {
  const TableDefinition before = table;
  if (auto error = update.settings.apply(table)) return error;
  if (auto error = update_global_indexes(table, update)) return error;
  if (update.settings.throughput.provisioned && table == before)
    return invalid(
        "The provisioned throughput for the table will not change. The requested value equals the "
        "current value");
  return check_billing(table);
}

}  // namespace

Expected<std::string> named_table(Parameter in) {
  if (!in["TableName"])
    return invalid("The parameter 'TableName' is required but was not present in the request");
  std::string name = in["TableName"].table_name();
  if (auto error = in.error()) return *std::move(error);
  return name;
}

Expected<std::string> tagged_table(Parameter in) {
  constexpr std::size_t arn_length_max = 1283;
  const std::string arn = in["ResourceArn"].required().text(1, arn_length_max);
  if (auto error = in.error()) return *std::move(error);
  const std::string_view name = without_arn(arn);
  if (name == arn || !cluster::is_table_name(name))
    return invalid("Invalid TableArn: Invalid ResourceArn provided as input " + arn);
  in.check_account(arn);
  if (auto error = in.error()) return *std::move(error);
  return std::string(name);
}

Expected<TableDefinition> parse_create_table(Parameter in) {
  const Expected<std::string> name = named_table(in);
  if (!name) return name.error();
  TableDefinition table{*name};
  const TableSettings settings = read_table_settings(
      in, {"KeySchema", "LocalSecondaryIndexes", "GlobalSecondaryIndexes", "Tags"});
  const AttributeDefinitions attributes =
      read_attribute_definitions(in["AttributeDefinitions"].required());
  const std::vector<KeyElement> elements = read_key_elements(in["KeySchema"], false);
  std::vector<IndexParameters> indexes;
  for (const Parameter& each : in["LocalSecondaryIndexes"].elements(1, schema_list_max))
    indexes.push_back(read_index_parameters(each, true));
  for (const Parameter& each : in["GlobalSecondaryIndexes"].elements(1, schema_list_max))
    indexes.push_back(read_index_parameters(each, false));
  table.tags = read_tags(in["Tags"]);
  if (auto error = in.error()) return *std::move(error);

  if (auto error = settings.apply(table)) return *std::move(error);
  Expected<cluster::KeySchema> key = resolve_key(elements, attributes, false);
  if (!key) return key.error();
  table.key = *std::move(key);
  for (const IndexParameters& index : indexes)
    if (auto error = add_index(table, index, attributes)) return *std::move(error);
  if (key_attributes_of(table).size() != attributes.size())
    return invalid_parameter(
        "Number of attributes in KeySchema does not exactly match number of attributes defined in "
        "AttributeDefinitions");
  if (auto error = check_billing(table)) return *std::move(error);
  return table;
}

Expected<TableEdit> parse_update_table(Parameter in) {
  TableUpdate update{read_table_settings(in, {"GlobalSecondaryIndexUpdates"}),
                     read_attribute_definitions(in["AttributeDefinitions"])};
  for (const Parameter& each : in["GlobalSecondaryIndexUpdates"].elements(0, schema_list_max))
    read_index_update(each, update);
  const Expected<std::string> name = named_table(in);
  if (!name) return name.error();
  if (in.size() == (in["AttributeDefinitions"] ? 2 : 1))
    return invalid(
        "At least one of ProvisionedThroughput, BillingMode, GlobalSecondaryIndexUpdates, "
        "StreamSpecification, SSESpecification, TableClass or DeletionProtectionEnabled is "
        "required");
  return TableEdit{*name,
                   [update](TableDefinition& table) { return apply_table_update(table, update); }};
}

Expected<TableEdit> parse_delete_table(Parameter in) {
  in.allow({"TableName"});
  const Expected<std::string> name = named_table(in);
  if (!name) return name.error();
  const auto apply = [](TableDefinition& table) -> std::optional<ApiError> {
    if (table.deletion_protection)
      return invalid(
          "Resource cannot be deleted as it is currently protected against deletion. Disable "
          "deletion protection first.");
    table.phase = cluster::TablePhase::deleting;
    return std::nullopt;
  };
  return TableEdit{*name, apply};
}

Expected<TableEdit> parse_update_ttl(Parameter in) {
  in.allow({"TableName", "TimeToLiveSpecification"});
  const Parameter wanted = in["TimeToLiveSpecification"].required();
  wanted.allow({"Enabled", "AttributeName"});
  const bool enabled = wanted["Enabled"].required().boolean().value_or(false);
  const std::string attribute =
      wanted["AttributeName"].required().text(1, cluster::TableLimits::name_bytes);
  const Expected<std::string> name = named_table(in);
  if (!name) return name.error();
  const auto apply = [enabled, attribute](TableDefinition& table) -> std::optional<ApiError> {
    if (table.ttl && table.ttl->attribute != attribute)
      return invalid(
          "TimeToLive is active on a different AttributeName: current AttributeName is " +
          table.ttl->attribute);
    if (table.ttl.has_value() == enabled)
      return invalid(enabled ? "TimeToLive is already enabled" : "TimeToLive is already disabled");
    table.ttl.reset();
    if (enabled) table.ttl = cluster::TimeToLive{attribute};
    return std::nullopt;
  };
  return TableEdit{*name, apply};
}

Expected<TableEdit> parse_update_backups(Parameter in) {
  constexpr std::int64_t days_max = cluster::TableLimits::recovery_days;
  in.allow({"TableName", "PointInTimeRecoverySpecification"});
  const Parameter wanted = in["PointInTimeRecoverySpecification"].required();
  wanted.allow({"PointInTimeRecoveryEnabled", "RecoveryPeriodInDays"});
  const bool enabled = wanted["PointInTimeRecoveryEnabled"].required().boolean().value_or(false);
  const auto days =
      static_cast<unsigned>(wanted["RecoveryPeriodInDays"].integer(1, days_max).value_or(days_max));
  const Expected<std::string> name = named_table(in);
  if (!name) return name.error();
  const auto apply = [enabled, days](TableDefinition& table) {
    table.protection.recovery_days = enabled ? days : 0;
    return std::nullopt;
  };
  return TableEdit{*name, apply};
}

Expected<TableEdit> parse_tag_resource(Parameter in) {
  in.allow({"ResourceArn", "Tags"});
  const Tags tags = read_tags(in["Tags"].required());
  const Expected<std::string> name = tagged_table(in);
  if (!name) return name.error();
  const auto apply = [tags](TableDefinition& table) {
    for (const auto& [key, value] : tags) table.tags[key] = value;
    return std::nullopt;
  };
  return TableEdit{*name, apply};
}

Expected<TableEdit> parse_untag_resource(Parameter in) {
  in.allow({"ResourceArn", "TagKeys"});
  std::vector<std::string> keys;
  for (const Parameter& key : in["TagKeys"].required().elements(0, schema_list_max))
    keys.push_back(key.text(1));
  const Expected<std::string> name = tagged_table(in);
  if (!name) return name.error();
  const auto apply = [keys](TableDefinition& table) {
    for (const std::string& key : keys) table.tags.erase(key);
    return std::nullopt;
  };
  return TableEdit{*name, apply};
}

}  // namespace ouro::api::ddb
