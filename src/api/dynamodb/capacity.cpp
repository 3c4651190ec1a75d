#include "api/dynamodb/capacity.hpp"

#include "api/dynamodb/index_projection.hpp"
#include "api/dynamodb/json_output.hpp"
#include "dynamodb/keys.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace ouro::api::ddb {
namespace {

constexpr std::size_t read_unit_size = 4096;
constexpr std::size_t write_unit_size = 1024;

double whole_units(std::size_t bytes, std::size_t unit) {
  return static_cast<double>(std::max<std::size_t>(1, (bytes + unit - 1) / unit));
}

void append_units(std::string& out, double units, std::string_view alias) {
  const std::string number = fmt::format("{:.1f}", units);
  begin_member(out, "CapacityUnits") += number;
  if (!alias.empty()) begin_member(out, alias) += number;
}

}  // namespace

CapacityDetail capacity_detail(Parameter request) {
  const std::string_view choice =
      request["ReturnConsumedCapacity"].choice({"INDEXES", "TOTAL", "NONE"});
  if (choice == "INDEXES") return CapacityDetail::indexes;
  return choice == "TOTAL" ? CapacityDetail::total : CapacityDetail::none;
}

double read_units(std::size_t bytes, bool consistent) {
  return whole_units(bytes, read_unit_size) / (consistent ? 1 : 2);
}

double write_units(std::size_t bytes) { return whole_units(bytes, write_unit_size); }

void ConsumedCapacity::add(double units, const cluster::TableIndex* index) {
  total_ += units;
  if (index == nullptr)
    table_ += units;
  else
    (index->local ? local_ : global_)[index->name] += units;
}

void ConsumedCapacity::add_index_writes(const cluster::TableDefinition& table,
                                        const dynamodb::Item& before, const dynamodb::Item& after) {
  for (const cluster::TableIndex& index : table.indexes) {
    const auto old_term = dynamodb::index_term(index.key, before);
    const auto new_term = dynamodb::index_term(index.key, after);
    const dynamodb::Item old_entry = index_entry(table, index, before);
    const dynamodb::Item new_entry = index_entry(table, index, after);
    const double old_units = old_term ? write_units(dynamodb::size_of(old_entry)) : 0;
    const double new_units = new_term ? write_units(dynamodb::size_of(new_entry)) : 0;
    if (old_term != new_term)
      add(old_units + new_units, &index);
    else if (new_term && old_entry != new_entry)
      add(std::max(old_units, new_units), &index);
  }
}

void ConsumedCapacity::append(std::string& out, std::string_view table, CapacityDetail detail,
                              std::string_view alias) const {
  const auto append_part = [&](std::string_view name, double units) {
    append_units(begin_member(out, name) += '{', units, alias);
    out += '}';
  };
  const auto append_indexes = [&](std::string_view name, const auto& indexes) {
    if (indexes.empty()) return;
    begin_member(out, name) += '{';
    for (const auto& [index, units] : indexes) append_part(index, units);
    out += '}';
  };
  put_json_text(begin_member(out += '{', "TableName"), table);
  append_units(out, total_, alias);
  if (detail == CapacityDetail::indexes) {
    append_part("Table", table_);
    append_indexes("LocalSecondaryIndexes", local_);
    append_indexes("GlobalSecondaryIndexes", global_);
  }
  out += '}';
}

}  // namespace ouro::api::ddb
