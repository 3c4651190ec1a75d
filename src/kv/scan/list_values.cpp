// The keys of a page that are read one by one.
#include "base/feature.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/scan/list_run.hpp"
#include "kv/scan/wanted_keys.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::kv {

// Of keys whose newest value another replica has than the one that brought the values, or that were
// read without.
Task<std::optional<Failure>> ListPath::fetch_values(Run& run, std::vector<Listed>& items) {
  std::vector<Listed*> missing;
  for (Listed& item : items)
    if (item.size > 0 && item.newest.value.empty()) missing.push_back(&item);
  if (missing.empty()) co_return std::nullopt;
  constexpr std::size_t all = std::numeric_limits<std::size_t>::max();  // that the page has chosen
  auto failure = co_await fetch_all(run, missing, all);
  if (failure) co_return failure;
  std::erase_if(items, [](const Listed& item) { return item.siblings == 0; });  // deleted meanwhile
  co_return std::nullopt;
}

/// What keys that are read by themselves have in common.
struct ListPath::Fetched {
  std::size_t room = 0;  // for values
  std::optional<Failure> failure;
};

// Each as a client's GET; those that are not there get no siblings. Values for which there is no
// room are let go at once, and missing afterwards: only their sizes are known.
Task<std::optional<Failure>> ListPath::fetch_all(Run& run, const std::vector<Listed*>& items,
                                                 std::size_t room) {
  Fetched all{room, std::nullopt};
  for (std::size_t next = 0; next < items.size();) {
    std::vector<Task<void>> fetches;
    while (next < items.size() && fetches.size() < batch_operations_max)
      fetches.push_back(fetch(run, *items[next++], all));
    const Outcome<void> done = co_await batcher_.run(std::move(fetches));
    if (!done) co_return done.error();
    if (all.failure) co_return std::move(all.failure);
  }
  co_return std::nullopt;
}

Task<void> ListPath::fetch(Run& run, Listed& item, Fetched& all) {
  // A GET may choose replicas that the survey does not trust, so it can only confirm a version.
  const bool trusted = run.survey.is_clear();
  Outcome<Listed> read = Listed();
  if (trusted || !item.newest.etag.empty()) read = co_await get_key(run.request, item.key);
  if (read && !trusted && (item.newest.etag.empty() || read->newest.etag != item.newest.etag))
    read = co_await scan_key(run, item.key);
  if (!read) {
    all.failure = read.error();
    co_return;
  }
  item.siblings = read->siblings;
  if (item.siblings == 0) co_return;
  item.newest = std::move(read->newest);
  item.size = item.newest.value.size();
  if (item.size > all.room) item.newest.value = SharedBytes();
  all.room -= std::min<std::size_t>(all.room, item.newest.value.size());
}

Task<Outcome<Listed>> ListPath::get_key(const List& request, std::string key) {
  const std::optional<unsigned> r = request.partial ? std::optional(1U) : request.r;
  Get get{{request.bucket, std::move(key)}, r, request.deadline, std::nullopt, request.scope};
  Outcome<Found> found = co_await coordinator_.get(std::move(get));
  if (!found) co_return found.error();
  Listed listed;
  listed.siblings = static_cast<unsigned>(found->values.size());
  if (listed.siblings > 0) listed.newest = std::move(found->values.front());
  co_return listed;
}

/// Merges the key from R primaries. `records`: as in PageOrder.
Task<Outcome<std::vector<PageValue>>> ListPath::read_key(Run& run, std::string_view key,
                                                         bool records) {
  const std::string& bucket = run.request.bucket;
  const ring::Token token = token_of_key(run.view->hash_seed(), bucket, run.bucket, key);
  PageOrder order = run.order();
  order.arcs.push_back(run.view->arc_of(token));
  order.start = data_key({token, bucket, run.bucket.generation, key});
  order.end = order.start + '\0';
  order.keys = 1;
  order.values = true;
  order.records = records;
  auto read = co_await run.reader.read(run.view, std::move(order), run.request.deadline);
  if (!read) co_return read.error();
  if (read->front().keys.empty()) co_return std::vector<PageValue>();
  co_return std::move(read->front().keys.front().live);
}

Task<Outcome<Listed>> ListPath::scan_key(Run& run, std::string key) {
  // Also for plain values, whose records tell which are attempts of one write.
  const bool records = run.view->supports(Feature::bucket_types);
  auto read = co_await read_key(run, key, records);
  if (!read) co_return read.error();
  Listed listed;
  listed.siblings = 0;
  std::vector<PageValue>& live = *read;
  if (run.is_plain() && records) {
    Result<std::vector<Sibling>> entries = entries_of(live);
    if (!entries) co_return local_failure(entries.error());
    live = page_key({}, {std::move(*entries), {}}, true).live;
  }
  if (run.is_plain())
    co_return listed_of(std::move(key), std::move(live), run.bucket.conflicts, run.now)
        .value_or(listed);
  Result<std::optional<FoundValue>> value = rendered_records(live, run.now);
  if (!value) co_return local_failure(value.error());
  listed.siblings = value->has_value() ? 1 : 0;
  listed.newest = std::move(*value).value_or(FoundValue());
  co_return listed;
}

}  // namespace ouro::kv
