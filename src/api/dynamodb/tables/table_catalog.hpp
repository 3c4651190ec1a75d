// Reads and changes the tables of a bucket in the cluster's metadata.
//
// Shards carry out a change by themselves. No worker waits for them: the first request that sees
// them finished records that in the metadata, and later requests need not ask them.
#pragma once

#include "api/dynamodb/tables/table_requests.hpp"
#include "api/http/route.hpp"
#include "cluster/state/tables.hpp"
#include "runtime/task.hpp"
#include "strong/table_survey.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::api::ddb {

/// Serves one request, for the bucket of its path, and must not outlive it. It does not authorize.
class TableCatalog {
 public:
  TableCatalog(const Call& call, Instant deadline) : call_(call), deadline_(deadline) {}

  /// The table as this node knows it, or null.
  [[nodiscard]] cluster::SharedTable known(const std::string& name) const;
  /// The table in any phase; null if there is none. Fails with a 503 if the metadata has no leader.
  Task<Expected<cluster::SharedTable>> find(std::string name);
  /// The same, but a table that this node knows needs no leader, since its shards need none either.
  Task<Expected<cluster::SharedTable>> find_recent(std::string name);
  /// All tables in name order, as far as this node knows them.
  Task<std::vector<cluster::SharedTable>> list();
  /// Learns all changes that were committed before the call. Fails with a 503.
  Task<Expected<void>> catch_up();
  /// The same if the metadata's leader responds within a second.
  Task<void> try_catch_up();
  /// Asks the shards about one table, or about all if `id` is 0.
  Task<strong::TableSurvey> survey(std::uint64_t id);

  /// Creates the bucket too if it is missing. If TableDefinition::request is that of the existing
  /// table, this is a retry, and returns that table.
  Task<Expected<cluster::SharedTable>> create(cluster::TableDefinition table);
  /// Returns the changed definition. `request` recognizes a retry likewise.
  Task<Expected<cluster::SharedTable>> change(TableEdit edit, std::uint64_t request);
  /// Gives the shards a moment to finish a change. Returns the table then, or null if it is gone.
  Task<cluster::SharedTable> await_shards(cluster::SharedTable table);
  /// Waits until every shard has logged this definition. Fails with a 500 at the deadline.
  Task<Expected<void>> await_logged(cluster::SharedTable table);

 private:
  [[nodiscard]] Instant within(Duration time) const;
  Task<cluster::SharedTable> advance(cluster::SharedTable table);
  Task<cluster::SharedTable> advance(cluster::SharedTable table, const strong::TableSurvey& shards);
  Task<Expected<void>> ensure_bucket();
  /// Null if the table has changed since `table.epoch`.
  Task<Expected<cluster::SharedTable>> commit(cluster::TableDefinition table);
  Task<Result<cluster::Applied>> propose(cluster::SetTable command, Instant deadline);

  const Call& call_;
  Instant deadline_;
};

/// Whether the caller has any grant on the table. Silent.
[[nodiscard]] bool may_see_table(const Call& call, const std::string& name);

/// A 503 if a restore has locked the table, which is then missing for a moment.
[[nodiscard]] std::optional<ApiError> check_not_restoring(const Call& call,
                                                          const std::string& name);

/// ResourceNotFoundException, with the table's name.
[[nodiscard]] ApiError table_not_found(const std::string& name);

}  // namespace ouro::api::ddb
