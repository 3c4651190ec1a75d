// The tables that a shard has logged, and how they follow the metadata. Pure.
#pragma once

#include "base/node_id.hpp"
#include "strong/stream_requests.hpp"
#include "strong/table_survey.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ouro::cluster {
struct TableSet;
}

namespace ouro::strong {

/// See Target::tables.
using TableIds = std::vector<std::uint64_t>;

struct LoggedStream {
  std::uint64_t id = 0;  ///< 0: the table has no stream.
  bool old_images = false;
  bool new_images = false;

  bool operator==(const LoggedStream&) const = default;
};

/// The lineage of a stream in one shard. It outlives the records.
struct StreamRow {
  LoggedStream stream{};
  std::string table{};
  std::vector<StreamSpan> spans{};  ///< Not empty. Only the last may be open.
};

struct LoggedTable {
  std::string name{};
  std::uint64_t ttl_index = 0;  ///< 0: its items do not expire.
  bool deleting = false;        ///< It serves no requests, and may still have items.
  LoggedStream stream{};

  bool operator==(const LoggedTable&) const = default;
};

struct TablesRow {
  Epoch epoch = 0;                               ///< Of the TableSet that it follows.
  std::map<std::uint64_t, LoggedTable> by_id{};  ///< Their names are distinct.

  [[nodiscard]] bool serves(std::uint64_t id) const;
  [[nodiscard]] std::set<std::uint64_t> streams() const;

  bool operator==(const TablesRow&) const = default;
};

/// `row` after the changes in `declared`, unless that is older. A table is left out until the items
/// of an earlier one with its name are deleted.
[[nodiscard]] TablesRow follow_tables(TablesRow row, const cluster::TableSet& declared);

/// The sum of the reports of all shards. A shard that has not responded has a default one.
[[nodiscard]] TableSurvey merge_surveys(const std::vector<TableSurvey>& shards);

}  // namespace ouro::strong
