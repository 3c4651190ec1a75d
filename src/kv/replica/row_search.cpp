#include "kv/replica/row_search.hpp"

#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr Duration row_search_time_max = std::chrono::seconds(30);
/// In one job, because clients' reads share the lane.
constexpr std::size_t searched_rows_max = 16'384;

struct RowSearch {
  IndexSchema index;
  std::string key;
  std::string prefix;  // of the rows in the key's partition
  std::string next;    // empty at the end
  std::vector<std::string> found;
};

Status continue_row_search(engine::Db& db, RowSearch& search) {
  const auto rows =
      db.scan(names_table, {search.next, prefix_end(search.prefix)}, {.fill_cache = false});
  rows->seek_to_first();
  for (std::size_t count = 0; rows->valid() && count < searched_rows_max; rows->next(), ++count) {
    const std::string_view position = rows->key().substr(search.prefix.size());
    if (position.ends_with(search.key) && search.index.key_at(position) == search.key)
      search.found.emplace_back(rows->key());
  }
  search.next = rows->valid() ? rows->key() : std::string_view();
  return rows->status();
}

}  // namespace

Task<Status> search_index_rows(HomeState& state, HomeState::HeldKey key, Instant deadline) {
  const Result<DataKey> name = parse_data_key(key->first);
  if (!name) co_return name.error();
  const std::shared_ptr<const IndexSet> indexes = state.indexes;
  if (!indexes) co_return Status();
  Clock& clock = state.parts.clock;
  const Instant began = clock.now();
  const Instant end = began + (std::min(deadline, began + 2 * row_search_time_max) - began) / 2;
  std::vector<std::string> rows;
  const std::vector<const IndexSchema*> schemas = indexes->schemas_of(*name);
  for (const IndexSchema* const index : schemas) {
    const std::optional<std::string_view> partition = index->partition_of(name->key);
    if (!partition) continue;
    const std::string prefix = index->prefix() + std::string(*partition);
    const auto search = std::make_shared<RowSearch>(RowSearch{
        *index, std::string(name->key), prefix, prefix, index->marker_rows(*partition, name->key)});
    while (!search->next.empty() && clock.now() < end) {
      auto work = [&db = state.parts.db, search] { return continue_row_search(db, *search); };
      auto searching = on_lane<void>(state.parts.reader.lane(), std::move(work));
      const Status searched = co_await std::move(searching);
      if (!searched) co_return searched;
    }
    rows.insert(rows.end(), search->found.begin(), search->found.end());
  }
  key->second.found_rows = std::make_shared<const std::vector<std::string>>(std::move(rows));
  co_return Status();
}

}  // namespace ouro::kv
