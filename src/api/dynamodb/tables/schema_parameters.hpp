// The parameters that CreateTable and UpdateTable share. Pure.
//
// Each read_ function notes violated constraints in the request (parameters.hpp). The rules that
// relate parameters to each other are checked afterwards, which is DynamoDB's order.
#pragma once

#include "api/dynamodb/parameters.hpp"
#include "cluster/state/tables.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::api::ddb {

/// Bounds the lists whose real limits have messages of their own.
constexpr std::size_t schema_list_max = 256;

using AttributeDefinitions = std::vector<cluster::KeyAttribute>;
using Tags = std::map<std::string, std::string>;

struct KeyElement {
  std::string name{};
  bool is_partition = true;
};

/// The capacity settings that a request names.
struct ThroughputChange {
  std::optional<cluster::Capacity> provisioned{};
  std::optional<std::int64_t> read_max{};  ///< -1 removes the setting.
  std::optional<std::int64_t> write_max{};
  std::optional<std::int64_t> warm_read{};
  std::optional<std::int64_t> warm_write{};

  void apply(cluster::Throughput& throughput) const;
};

struct IndexParameters {
  cluster::TableIndex index{};  ///< Without its id and its key.
  std::vector<KeyElement> key{};
  std::string projection{};
};

/// The settings of a table that a request names.
struct TableSettings {
  std::optional<bool> pay_per_request{};
  ThroughputChange throughput{};
  std::string table_class{};
  std::optional<bool> deletion_protection{};
  std::optional<bool> stream_enabled{};
  std::optional<cluster::StreamView> stream_view{};
  std::optional<bool> encrypted{};
  std::string encryption_type{};
  std::string kms_key{};
  std::string unsupported{};  ///< A requested feature that is left out.

  [[nodiscard]] std::optional<ApiError> apply(cluster::TableDefinition& table) const;
};

AttributeDefinitions read_attribute_definitions(Parameter list);
/// `global`: of a global index, whose keys may be composite.
std::vector<KeyElement> read_key_elements(Parameter list, bool global);
/// `owner` is a table or an index.
ThroughputChange read_throughput(Parameter owner);
IndexParameters read_index_parameters(Parameter in, bool local);
/// Also rejects members of `in` that are neither settings nor `others`.
TableSettings read_table_settings(Parameter in, Parameter::Names others);
Tags read_tags(Parameter list);

[[nodiscard]] Expected<cluster::KeySchema> resolve_key(const std::vector<KeyElement>& key,
                                                       const AttributeDefinitions& attributes,
                                                       bool global);
/// Adds the index, without an id.
[[nodiscard]] std::optional<ApiError> add_index(cluster::TableDefinition& table,
                                                const IndexParameters& given,
                                                const AttributeDefinitions& attributes);
/// Whether the capacity of the table and of its global indexes fits its billing mode.
[[nodiscard]] std::optional<ApiError> check_billing(const cluster::TableDefinition& table);

/// The attributes in the keys of the table and its indexes, in name order.
[[nodiscard]] AttributeDefinitions key_attributes_of(const cluster::TableDefinition& table);

}  // namespace ouro::api::ddb
