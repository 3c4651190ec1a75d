// Replaces the definition of a table for a restore, in one step before its items and one after.
//
// Global indexes come last, because a table may have items that they skip and would refuse as new
// writes. So does the TTL, because the restore compares the items with the backup's.
// A new stream begins then too, so that its readers do not take the items for changes.
#include "api/admin/restore_conflicts.hpp"
#include "api/backup/backup_json.hpp"
#include "api/dynamodb/context.hpp"
#include "api/dynamodb/tables/table_catalog.hpp"
#include "api/dynamodb/tables/table_lifecycle.hpp"
#include "api/dynamodb/tables/table_routes.hpp"
#include "api/http/restore_id.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

using cluster::SharedTable;
using cluster::TableDefinition;

/// Returns the table that has the name afterwards, which may still be the old one.
Task<ddb::Expected<SharedTable>> replace_with_empty(ddb::TableCatalog& catalog,
                                                    TableDefinition saved, std::uint64_t restore) {
  ddb::Expected<SharedTable> present = co_await catalog.find(saved.name);
  if (!present || (*present && (*present)->request == restore)) co_return present;
  if (*present) {
    const auto remove = [](TableDefinition& table) {
      table.phase = cluster::TablePhase::deleting;
      return std::nullopt;
    };
    ddb::TableEdit edit{saved.name, remove};
    present = co_await catalog.change(std::move(edit), restore - 1);
    if (!present && present.error().type != ddb::not_found().type) co_return present;
    SharedTable left;
    if (present) left = co_await catalog.await_shards(*present);
    if (left) co_return left;
  }
  std::erase_if(saved.indexes, [](const cluster::TableIndex& index) { return !index.local; });
  saved.ttl.reset();
  saved.stream.reset();
  saved.request = restore;
  co_return co_await catalog.create(std::move(saved));
}

Task<ddb::Expected<SharedTable>> complete_definition(ddb::TableCatalog& catalog,
                                                     const TableDefinition& saved,
                                                     std::uint64_t restore) {
  const auto complete = [saved](TableDefinition& table) {
    for (const cluster::TableIndex& index : saved.indexes)
      if (table.index(index.name) == nullptr) table.indexes.push_back(index);
    if (!table.ttl) table.ttl = saved.ttl;
    if (!table.stream) table.stream = saved.stream;
    return std::nullopt;
  };
  return catalog.change({saved.name, complete}, restore + 1);
}

Problem table_restore_problem(const ddb::ApiError& error) {
  return error.type.empty() ? error.problem : Problem(422, "refused", error.problem.detail);
}

}  // namespace

Task<HttpResponse> put_restored_table(Call call) {
  const std::string* const lock = query_value(call, "lock");
  const Checked<std::uint64_t> restore = read_restore_id(lock != nullptr ? *lock : std::string());
  if (!restore) co_return problem_response(restore.error(), call.asked);
  const Checked<TableRestoreStep> step =
      parse_table_restore(call.request.body.view(), call.name.key);
  if (!step) co_return problem_response(step.error(), call.asked);
  ddb::TableCatalog catalog(call, call.request.received + ddb::request_timeout);
  const ddb::Expected<void> current = co_await catalog.catch_up();
  if (!current) co_return problem_response(current.error().problem, call.asked);
  if (const auto lost = problem_with_restore_lock(*call.services.administration.state(), *restore,
                                                  call.name.bucket, call.name.key + '/'))
    co_return problem_response(*lost, call.asked);

  const TableDefinition saved = ddb::as_new_table(step->table);
  auto changing = step->loaded ? complete_definition(catalog, saved, *restore)
                               : replace_with_empty(catalog, saved, *restore);
  const ddb::Expected<SharedTable> changed = co_await std::move(changing);
  if (!changed) co_return problem_response(table_restore_problem(changed.error()), call.asked);
  const SharedTable table = co_await catalog.await_shards(*changed);
  const bool done = table && ddb::is_settled(*table);
  co_return json_response(call.asked, done ? "{\"done\":true}\n" : "{\"done\":false}\n");
}

}  // namespace ouro::api
