// Query and Scan: their parameters, and the range of a table or an index that they read. Pure.
#pragma once

#include "api/dynamodb/capacity.hpp"
#include "api/dynamodb/parameters.hpp"
#include "cluster/state/tables.hpp"
#include "dynamodb/expressions.hpp"
#include "dynamodb/keys.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

namespace ouro::api::ddb {

struct PageRequest {
  enum class Select : std::uint8_t { all, projected, specific, count };

  std::string table_name{};
  std::string index_name{};             ///< Empty: the table itself.
  dynamodb::Expressions expressions{};  ///< Only a Query has a key condition.
  Select select = Select::all;
  std::size_t limit = std::numeric_limits<std::size_t>::max();  ///< Of the items examined.
  std::optional<dynamodb::Item> start_key{};
  bool reverse = false;
  bool consistent = false;  ///< Affects only the capacity units.
  std::uint32_t segment = 0;
  std::uint32_t segments = 1;
  CapacityDetail capacity = CapacityDetail::none;
};

// These make every check that needs no table.
Expected<PageRequest> decode_query(Parameter body);
Expected<PageRequest> decode_scan(Parameter body);

struct PagePlan {
  cluster::SharedTable table{};
  const cluster::TableIndex* index = nullptr;  ///< In `table`. Null: the table itself.
  dynamodb::KeySpan span{};                    ///< What remains after the start key.
  /// Of the keys of all items in the span. If it names a partition, they are in one shard.
  std::string key_prefix{};
  /// A local index lacks attributes that the request needs, so whole items are examined.
  bool fetches = false;
};

/// Checks the request against its table.
Expected<PagePlan> plan_page(const PageRequest& request, cluster::SharedTable table);

/// The attributes of `item` that identify its position: the keys of the table and of the index.
dynamodb::Item position_key(const PagePlan& plan, const dynamodb::Item& item);

}  // namespace ouro::api::ddb
