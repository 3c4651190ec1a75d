// The definitions of DynamoDB tables, as the metadata keeps them (docs/internals/tables.md).
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {

struct TableLimits {
  static constexpr std::size_t per_cluster = 1000;
  static constexpr std::size_t name_bytes_min = 3;  ///< Of tables and indexes.
  static constexpr std::size_t name_bytes = 255;    ///< Also of the attributes in a definition.
  static constexpr std::size_t global_indexes = 20;
  static constexpr std::size_t local_indexes = 5;
  static constexpr std::size_t projected_attributes = 100;  ///< Over all indexes of a table.
  static constexpr std::size_t tags = 50;
  static constexpr std::size_t definition_bytes = std::size_t{64} << 10;  ///< Encoded.
  static constexpr std::size_t cluster_bytes = std::size_t{4} << 20;      ///< Of all definitions.
};

/// The values are DynamoDB's names of the types.
enum class KeyType : char { string = 'S', number = 'N', binary = 'B' };

struct KeyAttribute {
  std::string name{};
  KeyType type = KeyType::string;

  bool operator==(const KeyAttribute&) const = default;
};

struct KeySchema {
  KeyAttribute partition{};
  std::optional<KeyAttribute> sort{};

  bool operator==(const KeySchema&) const = default;
};

/// Capacity settings are stored and echoed, and limit nothing. 0: not set.
struct Capacity {
  std::uint64_t read = 0;
  std::uint64_t write = 0;

  bool operator==(const Capacity&) const = default;
};

struct Throughput {
  Capacity provisioned{};
  Capacity on_demand{};
  Capacity warm{};

  bool operator==(const Throughput&) const = default;
};

enum class ProjectionType : std::uint8_t { all, keys_only, include };

/// A global or local secondary index.
struct TableIndex {
  std::string name{};
  std::uint64_t id = 0;  ///< Random and not 0.
  bool local = false;
  KeySchema key{};
  ProjectionType projection = ProjectionType::all;
  std::vector<std::string> included{};  ///< With ProjectionType::include.
  Throughput throughput{};
  bool ready = false;  ///< Every shard has reported that it is built.

  bool operator==(const TableIndex&) const = default;
};

struct TimeToLive {
  std::string attribute{};
  std::uint64_t id = 0;  ///< Of its hidden index. Random and not 0.

  bool operator==(const TimeToLive&) const = default;
};

enum class TablePhase : std::uint8_t {
  creating,  ///< Not every shard is known to have logged it.
  active,
  deleting,  ///< Not every shard is known to have removed its items.
};

struct TableDefinition {
  std::string name{};
  std::uint64_t id = 0;  ///< Random and not 0, so that a table that is created again is new.
  Epoch epoch = 0;       ///< Of its last change. The log assigns it.
  TablePhase phase = TablePhase::creating;
  KeySchema key{};
  std::vector<TableIndex> indexes{};  ///< In the order of their creation.
  std::optional<TimeToLive> ttl{};
  std::uint64_t created_us = 0;  ///< Microseconds since 1970.
  bool pay_per_request = false;
  Throughput throughput{};
  std::string table_class{};  ///< Stored and echoed. Empty: not set.
  bool deletion_protection = false;
  std::map<std::string, std::string> tags{};
  std::uint64_t request = 0;  ///< Identifies the last request that changed it, for its retries.

  /// Null if there is none.
  [[nodiscard]] const TableIndex* index(std::string_view index_name) const;

  bool operator==(const TableDefinition&) const = default;
};

using SharedTable = std::shared_ptr<const TableDefinition>;

/// The tables of one bucket. States and views share it, so a change makes a new one.
struct TableSet {
  Epoch epoch = 0;  ///< Of its last change.
  std::map<std::string, SharedTable, std::less<>> by_name{};
};

/// Null if there is no such table, or `tables` is null.
[[nodiscard]] SharedTable find_table(const TableSet* tables, std::string_view name);

/// Whether a table or an index may have this name.
[[nodiscard]] bool is_table_name(std::string_view name);

/// Error invalid_argument unless the definition is consistent and within its limits.
[[nodiscard]] Status check_table(const TableDefinition& table);

/// Format: docs/formats.md, "Table definitions".
[[nodiscard]] std::string encode_table(const TableDefinition& table);
/// Errors: those of check_table(), also for malformed bytes.
[[nodiscard]] Result<TableDefinition> decode_table(std::string_view bytes);

}  // namespace ouro::cluster
