#include "api/backup/schema_record.hpp"

#include "api/admin/cluster_problem.hpp"
#include "api/backup/backup_json.hpp"
#include "cluster/state/tables.hpp"
#include "runtime/backup_formats.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

Task<Status> catch_up_with_tables(const Services& with) {
  return with.administration.catch_up(with.clock.now() + std::chrono::seconds(8));
}

bool has_table_definitions(const RestoreBatch& batch) {
  RecordIterator first(batch.body.view());
  return first.next() && first.record().key == schema_record_key &&
         first.record().values.front().bytes != saved_tables_json({});
}

}  // namespace

Task<Checked<RecordPage>> read_with_schema(const Services& with, kv::RangeRead request) {
  const std::string bucket = request.bucket;
  // Without a leader of the metadata, a backup takes the tables as this node knows them.
  const Status current = co_await catch_up_with_tables(with);
  std::vector<cluster::SharedTable> tables = live_tables(*with.administration.state(), bucket);
  Checked<RecordPage> page = co_await read_strong(with, std::move(request), false);
  if (!page) co_return page;
  if (current) static_cast<void>(co_await catch_up_with_tables(with));

  // The cut has all items only of the tables that existed before and after it.
  const std::vector<cluster::SharedTable> after = live_tables(*with.administration.state(), bucket);
  std::erase_if(tables, [&after](const cluster::SharedTable& table) {
    return std::ranges::count(after, table->id, &cluster::TableDefinition::id) == 0;
  });
  const std::string list = saved_tables_json(tables);
  std::string schema;
  append_record(schema,
                {schema_record_key, {{"application/json", "", schema_record_expiry, list}}});
  page->records.insert(0, schema);
  co_return page;
}

Task<std::optional<Problem>> problem_with_schema(const Services& with, const RestoreBatch& batch) {
  if (batch.remove || !has_table_definitions(batch)) co_return std::nullopt;
  const Status current = co_await catch_up_with_tables(with);
  if (!live_tables(*with.administration.state(), batch.bucket).empty()) co_return std::nullopt;
  if (!current) co_return problem_of(current.error(), false);
  co_return Problem(422, "refused",
                    "this command cannot restore the tables of this backup; repeat the restore "
                    "with the command of release 0.6.0 or later");
}

}  // namespace ouro::api
