#include "api/dynamodb/tables/schema_parameters.hpp"

#include "api/dynamodb/streams/stream_names.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api::ddb {
namespace {

using cluster::TableLimits;

std::string bracketed_names(const auto& named) {
  std::string list;
  for (const auto& each : named) list.append(list.empty() ? "" : ", ").append(each.name);
  return "[" + list + "]";
}

std::optional<ApiError> check_local_key(const cluster::TableDefinition& table,
                                        const cluster::TableIndex& index) {
  if (table.key.sort().empty())
    return invalid_parameter(
        "Table KeySchema does not have a range key, which is required when specifying a "
        "LocalSecondaryIndex");
  if (index.key.sort().empty())
    return invalid_parameter("Index KeySchema does not have a range key for index: " + index.name);
  const std::string& of_index = index.key.attributes.front().name;
  const std::string& of_table = table.key.attributes.front().name;
  if (of_index == of_table) return std::nullopt;
  return invalid_parameter(
      "Index KeySchema does not have the same leading hash key as table KeySchema for index: " +
      index.name + ". index hash key: " + of_index + ", table hash key: " + of_table);
}

/// The number, order and names of the elements.
std::optional<ApiError> check_key_elements(const std::vector<KeyElement>& key, bool global) {
  if (!key.front().is_partition)
    return invalid("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
  if (!global && key.size() > 1 && key[1].is_partition)
    return invalid("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
  if (!std::ranges::is_partitioned(key, &KeyElement::is_partition))
    return invalid_parameter(
        "All HASH key attributes must precede RANGE key attributes in the KeySchema");
  for (const KeyElement& element : key) {
    if (std::cmp_greater(std::ranges::count(key, element.is_partition, &KeyElement::is_partition),
                         TableLimits::key_attributes))
      return invalid_parameter(std::string("The KeySchema exceeds the maximum allowed number of ") +
                               (element.is_partition ? "HASH" : "RANGE") + " key attributes");
    if (std::ranges::count(key, element.name, &KeyElement::name) > 1)
      return invalid(
          key.size() == 2 && !key[1].is_partition
              ? "Both the Hash Key and the Range Key element in the KeySchema have the same name"
              : "The KeySchema contains multiple key attributes with the same name");
  }
  return std::nullopt;
}

std::optional<ApiError> check_index_projection(const IndexParameters& given) {
  if (given.projection.empty()) return invalid_parameter("Unknown ProjectionType: null");
  const bool includes = given.index.projection == cluster::ProjectionType::include;
  if (includes != given.index.included.empty()) return std::nullopt;
  return invalid_parameter("ProjectionType is " + given.projection + ", but NonKeyAttributes is " +
                           (includes ? "not specified" : "specified"));
}

void read_stream_specification(Parameter in, TableSettings& settings) {
  in.allow({"StreamEnabled", "StreamViewType"});
  settings.stream_enabled = in["StreamEnabled"].boolean();
  if (!in["StreamViewType"] || settings.stream_enabled == false) return;
  in["StreamEnabled"].required();
  settings.stream_view = stream_view_named(
      in["StreamViewType"].choice({"NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES", "KEYS_ONLY"}));
}

void read_sse_specification(Parameter in, TableSettings& settings) {
  in.allow({"Enabled", "SSEType", "KMSMasterKeyId"});
  settings.encrypted = in["Enabled"].boolean();
  settings.encryption_type = in["SSEType"].choice({"AES256", "KMS"});
  settings.kms_key = in["KMSMasterKeyId"].text(0, TableLimits::kms_key_bytes);
}

std::optional<ApiError> apply_stream_setting(const TableSettings& given,
                                             cluster::TableDefinition& table) {
  if (given.stream_enabled == false) table.stream.reset();
  if (given.stream_enabled != true) return std::nullopt;
  if (!given.stream_view)
    return invalid_parameter("StreamViewType is required when StreamEnabled is true");
  if (table.stream) return invalid("Table already has an enabled stream: TableName: " + table.name);
  table.stream = cluster::TableStream{.view = *given.stream_view};
  return std::nullopt;
}

std::optional<ApiError> apply_sse_setting(const TableSettings& given,
                                          cluster::TableProtection& protection) {
  if (given.encrypted != true && (given.encryption_type == "KMS" || !given.kms_key.empty()))
    return invalid_parameter("SSEType and KMSMasterKeyId can only be specified if Enabled is true");
  if (!given.encrypted) return std::nullopt;
  if (*given.encrypted && given.encryption_type == "AES256")
    return invalid_parameter("SSEType AES256 is not supported");
  protection.encrypted = *given.encrypted;
  protection.kms_key = given.kms_key;
  return std::nullopt;
}

std::string read_unsupported_feature(Parameter in) {
  if (in["ReplicaUpdates"]) return "global tables; place the bucket in several regions";
  if (in["ResourcePolicy"]) return "resource policies; use roles and grants";
  return {};
}

}  // namespace

void ThroughputChange::apply(cluster::Throughput& throughput) const {
  const auto set = [](std::uint64_t& units, std::optional<std::int64_t> given) {
    if (given) units = static_cast<std::uint64_t>(std::max<std::int64_t>(*given, 0));
  };
  if (provisioned) throughput.provisioned = *provisioned;
  set(throughput.on_demand.read, read_max);
  set(throughput.on_demand.write, write_max);
  set(throughput.warm.read, warm_read);
  set(throughput.warm.write, warm_write);
}

std::optional<ApiError> TableSettings::apply(cluster::TableDefinition& table) const {
  if (!unsupported.empty()) return invalid("Ouro does not have " + unsupported);
  table.pay_per_request = pay_per_request.value_or(table.pay_per_request);
  if (table.pay_per_request) {
    table.throughput.provisioned = {};
    for (cluster::TableIndex& index : table.indexes) index.throughput.provisioned = {};
  }
  throughput.apply(table.throughput);
  if (!table_class.empty()) table.table_class = table_class;
  table.deletion_protection = deletion_protection.value_or(table.deletion_protection);
  if (auto error = apply_stream_setting(*this, table)) return error;
  return apply_sse_setting(*this, table.protection);
}

AttributeDefinitions read_attribute_definitions(Parameter list) {
  AttributeDefinitions attributes;
  for (const Parameter& each : list.elements(0, schema_list_max)) {
    each.allow({"AttributeName", "AttributeType"});
    std::string name = each["AttributeName"].required().text(1, TableLimits::name_bytes);
    const std::string_view type = each["AttributeType"].required().choice({"B", "N", "S"});
    if (!type.empty())
      attributes.push_back({std::move(name), static_cast<cluster::KeyType>(type[0])});
  }
  return attributes;
}

std::vector<KeyElement> read_key_elements(Parameter list, bool global) {
  std::vector<KeyElement> key;
  for (const Parameter& each :
       list.required().elements(1, global ? 2 * TableLimits::key_attributes : 2)) {
    each.allow({"AttributeName", "KeyType"});
    key.push_back({each["AttributeName"].required().text(1, TableLimits::name_bytes),
                   each["KeyType"].required().choice({"HASH", "RANGE"}) == "HASH"});
  }
  return key;
}

ThroughputChange read_throughput(Parameter owner) {
  ThroughputChange change;
  if (const Parameter provisioned = owner["ProvisionedThroughput"]) {
    provisioned.allow({"ReadCapacityUnits", "WriteCapacityUnits"});
    const auto units = [&provisioned](std::string_view name) {
      return static_cast<std::uint64_t>(provisioned[name].required().integer(1).value_or(0));
    };
    change.provisioned = {units("ReadCapacityUnits"), units("WriteCapacityUnits")};
  }
  const Parameter on_demand = owner["OnDemandThroughput"];
  on_demand.allow({"MaxReadRequestUnits", "MaxWriteRequestUnits"});
  change.read_max = on_demand["MaxReadRequestUnits"].integer(-1);
  change.write_max = on_demand["MaxWriteRequestUnits"].integer(-1);
  const Parameter warm = owner["WarmThroughput"];
  warm.allow({"ReadUnitsPerSecond", "WriteUnitsPerSecond"});
  change.warm_read = warm["ReadUnitsPerSecond"].integer(0);
  change.warm_write = warm["WriteUnitsPerSecond"].integer(0);
  return change;
}

IndexParameters read_index_parameters(Parameter in, bool local) {
  constexpr std::size_t included_max = 20;
  const Parameter::Names capacity{"ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput"};
  in.allow({"IndexName", "KeySchema", "Projection"}, local ? Parameter::Names() : capacity);
  IndexParameters given;
  given.index.name = in["IndexName"].required().resource_name();
  given.index.local = local;
  given.key = read_key_elements(in["KeySchema"], !local);
  const Parameter projection = in["Projection"].required();
  projection.allow({"ProjectionType", "NonKeyAttributes"});
  given.projection = projection["ProjectionType"].choice({"ALL", "INCLUDE", "KEYS_ONLY"});
  if (given.projection == "INCLUDE") given.index.projection = cluster::ProjectionType::include;
  if (given.projection == "KEYS_ONLY") given.index.projection = cluster::ProjectionType::keys_only;
  for (const Parameter& name : projection["NonKeyAttributes"].elements(1, included_max))
    given.index.included.push_back(name.text(1, TableLimits::name_bytes));
  read_throughput(in).apply(given.index.throughput);
  return given;
}

TableSettings read_table_settings(Parameter in, Parameter::Names others) {
  in.allow({"TableName", "AttributeDefinitions", "BillingMode", "ProvisionedThroughput",
            "OnDemandThroughput", "WarmThroughput", "TableClass", "DeletionProtectionEnabled",
            "StreamSpecification", "SSESpecification", "ReplicaUpdates", "ResourcePolicy"},
           others);
  TableSettings settings;
  if (const Parameter mode = in["BillingMode"])
    settings.pay_per_request = mode.choice({"PROVISIONED", "PAY_PER_REQUEST"}) == "PAY_PER_REQUEST";
  settings.throughput = read_throughput(in);
  settings.table_class = in["TableClass"].choice({"STANDARD", "STANDARD_INFREQUENT_ACCESS"});
  settings.deletion_protection = in["DeletionProtectionEnabled"].boolean();
  read_stream_specification(in["StreamSpecification"], settings);
  read_sse_specification(in["SSESpecification"], settings);
  settings.unsupported = read_unsupported_feature(in);
  return settings;
}

Tags read_tags(Parameter list) {
  constexpr std::size_t key_length_max = 128;
  constexpr std::size_t value_length_max = 256;
  Tags tags;
  for (const Parameter& each : list.elements(0, TableLimits::tags)) {
    each.allow({"Key", "Value"});
    std::string key = each["Key"].required().text(1, key_length_max);
    if (!tags.emplace(std::move(key), each["Value"].required().text(0, value_length_max)).second)
      each["Key"].violates("Member must be unique");
  }
  return tags;
}

Expected<cluster::KeySchema> resolve_key(const std::vector<KeyElement>& key,
                                         const AttributeDefinitions& attributes, bool global) {
  if (key.size() > attributes.size())
    return invalid("Invalid KeySchema: Some index key attribute have no definition");
  cluster::KeySchema schema{.partition_count = 0};
  for (const KeyElement& element : key) {
    const auto at = std::ranges::find(attributes, element.name, &cluster::KeyAttribute::name);
    if (at == attributes.end())
      return invalid_parameter(
          "Some index key attributes are not defined in AttributeDefinitions. Keys: " +
          bracketed_names(key) + ", AttributeDefinitions: " + bracketed_names(attributes));
    schema.attributes.push_back(*at);
    if (element.is_partition) ++schema.partition_count;
  }
  if (auto error = check_key_elements(key, global)) return *std::move(error);
  return schema;
}

std::optional<ApiError> add_index(cluster::TableDefinition& table, const IndexParameters& given,
                                  const AttributeDefinitions& attributes) {
  cluster::TableIndex index = given.index;
  Expected<cluster::KeySchema> key = resolve_key(given.key, attributes, !index.local);
  if (!key) return key.error();
  index.key = *std::move(key);
  if (index.local)
    if (auto error = check_local_key(table, index)) return error;
  if (auto error = check_index_projection(given)) return error;
  if (table.index(index.name) != nullptr)
    return invalid_parameter("Duplicate index name: " + index.name);
  const std::size_t limit = index.local ? TableLimits::local_indexes : TableLimits::global_indexes;
  if (std::cmp_greater_equal(
          std::ranges::count(table.indexes, index.local, &cluster::TableIndex::local), limit))
    return invalid_parameter(std::string(index.local ? "Local" : "Global") +
                             "SecondaryIndex count exceeds the per-table limit of " +
                             std::to_string(limit));
  table.indexes.push_back(std::move(index));
  return std::nullopt;
}

std::optional<ApiError> check_billing(const cluster::TableDefinition& table) {
  const auto fits = [&table](const cluster::Throughput& throughput) {
    return table.pay_per_request == (throughput.provisioned == cluster::Capacity());
  };
  if (!fits(table.throughput))
    return invalid_parameter(table.pay_per_request
                                 ? "Neither ReadCapacityUnits nor WriteCapacityUnits can be "
                                   "specified when BillingMode is PAY_PER_REQUEST"
                                 : "ReadCapacityUnits and WriteCapacityUnits must both be "
                                   "specified when BillingMode is PROVISIONED");
  for (const cluster::TableIndex& index : table.indexes) {
    if (index.local || fits(index.throughput)) continue;
    if (!table.pay_per_request)
      return invalid_parameter("ProvisionedThroughput must be specified for index: " + index.name);
    return invalid_parameter("ProvisionedThroughput should not be specified for index: " +
                             index.name + " when BillingMode is PAY_PER_REQUEST");
  }
  return std::nullopt;
}

AttributeDefinitions key_attributes_of(const cluster::TableDefinition& table) {
  AttributeDefinitions all = table.key.attributes;
  for (const cluster::TableIndex& index : table.indexes)
    all.insert(all.end(), index.key.attributes.begin(), index.key.attributes.end());
  std::ranges::stable_sort(all, {}, &cluster::KeyAttribute::name);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

}  // namespace ouro::api::ddb
