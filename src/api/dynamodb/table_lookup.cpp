#include "api/dynamodb/table_lookup.hpp"

#include "api/dynamodb/tables/table_catalog.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api::ddb {

cluster::SharedTable known_table(const Context& context, std::string_view name) {
  cluster::SharedTable table =
      cluster::find_table(context.services().metadata.view()->tables(context.bucket()), name);
  if (table && table->phase != cluster::TablePhase::active) table.reset();
  return table;
}

Task<Expected<cluster::SharedTable>> consult_table(const Context& context, std::string name) {
  TableCatalog catalog(context.call, context.deadline());
  Expected<cluster::SharedTable> table = co_await catalog.find(name);
  if (!table || (*table && (*table)->phase == cluster::TablePhase::active)) co_return table;
  co_return check_not_restoring(context.call, name).value_or(not_found());
}

}  // namespace ouro::api::ddb
