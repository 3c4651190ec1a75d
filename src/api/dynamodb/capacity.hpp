// ConsumedCapacity, computed from sizes by DynamoDB's rules. It limits nothing. Pure.
#pragma once

#include "api/dynamodb/parameters.hpp"
#include "cluster/state/tables.hpp"
#include "dynamodb/value.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ouro::api::ddb {

enum class CapacityDetail : std::uint8_t { none, total, indexes };

/// The parameter ReturnConsumedCapacity of `request`.
CapacityDetail capacity_detail(Parameter request);

double read_units(std::size_t bytes, bool consistent);
double write_units(std::size_t bytes);

/// The units that a request has consumed in one table.
class ConsumedCapacity {
 public:
  /// To the table itself if `index` is null.
  void add(double units, const cluster::TableIndex* index = nullptr);
  /// What the change of an item writes to the table's indexes. An absent item is empty.
  void add_index_writes(const cluster::TableDefinition& table, const dynamodb::Item& before,
                        const dynamodb::Item& after);

  /// Appends the JSON object. Unless `alias` is empty, each number is repeated under that name.
  void append(std::string& out, std::string_view table, CapacityDetail detail,
              std::string_view alias = {}) const;

 private:
  double total_ = 0;
  double table_ = 0;
  std::map<std::string, double> local_;
  std::map<std::string, double> global_;
};

}  // namespace ouro::api::ddb
