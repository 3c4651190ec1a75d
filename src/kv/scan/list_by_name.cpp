// Lists in the order of the keys' names: each replica knows it, and reads what the page shows only.
#include "kv/model/failure.hpp"
#include "kv/scan/list_run.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/loop_queue.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t doubtful_at_once = 64;  // as many as a batch has under way

}  // namespace

/// Nothing if some node does not know the order of its names yet.
Task<std::optional<Outcome<Listing>>> ListPath::by_name(Run& run) {
  const List& request = run.request;
  const KeyFilter& filter = run.filter;
  NameOrder order;
  order.n = run.bucket.family();
  order.bucket = request.bucket;
  order.generation = run.bucket.generation;
  order.start = std::max(filter.start, filter.prefix);
  order.end = smaller_end(filter.end, prefix_end(filter.prefix));
  order.values = request.values;
  order.backwards = request.reverse;
  order.records = is_composite(run.bucket.type);
  order.first_members = run.lists_sets();
  Listing listing;
  std::vector<ListItem> items;
  bool more = order.end.empty() || order.start < order.end;
  bool late = false;
  while (more && !late && !run.full(items)) {
    order.keys = static_cast<std::uint32_t>(request.limit + 1 - items.size());
    auto read =
        co_await names_.read(run.view, order, request.quorum(), run.survey, request.deadline);
    LoopQueue& queue = parts_.with.loop.queue();
    if (!queue.try_inline()) co_await queue.turn();
    if (!read && read.error().code == FailureCode::overloaded && !items.empty()) break;
    if (!read) co_return Outcome<Listing>(read.error());
    if (!*read) co_return std::nullopt;
    ToldNames& told = **read;
    listing.waited += told.waited;
    run.may_have_missed = run.may_have_missed || told.may_have_missed;
    if (order.backwards && !order.first_members) std::ranges::reverse(told.names);
    Task<std::optional<Failure>> taking =
        order.first_members ? take_set_names(run, told, items) : take_names(run, told, items);
    auto failure = co_await std::move(taking);
    if (failure) co_return Outcome<Listing>(std::move(*failure));
    more = !told.end.empty();
    (order.backwards ? order.end : order.start) = std::move(told.end);
    late = parts_.with.loop.clock().now() >= run.enough;
  }
  listing.by_key = true;
  std::string rest;
  if (more) rest = order.backwards ? order.end : order.start;
  co_return co_await finish(run, std::move(items), std::move(listing), std::move(rest));
}

// What the replicas agree on as it is; the rest is read by itself, as any key that a client asks
// for: mostly it is being written just now. That brings its value, wanted or not. So it is done for
// a few keys at a time, and once enough was read the names that are left are for the next page.
Task<std::optional<Failure>> ListPath::take_names(Run& run, ToldNames& told,
                                                  std::vector<ListItem>& items) {
  const std::size_t count = told.names.size();
  items.reserve(items.size() + count);  // so that they stay where they are
  std::vector<Listed*> doubtful;
  std::size_t taken = 0;
  while (taken < count && run.bytes <= values_size_max) {
    ToldName& name = told.names[taken++];
    if (!name.agreed) {
      items.emplace_back().listed.key = std::move(name.key.name);
      doubtful.push_back(&items.back().listed);
    } else if (run.is_typed()) {
      ListItem item;
      item.listed.key = std::move(name.key.name);
      if (auto failure =
              run.take_rendered(std::move(item), name.key.live, run.request.values, items))
        co_return failure;
    } else {
      std::optional<Listed> listed = listed_of(std::move(name.key.name), std::move(name.key.live),
                                               run.bucket.conflicts, run.now);
      if (!listed) continue;
      run.bytes += listed->newest.value.size();
      items.push_back({{}, std::move(*listed)});
    }
    if (doubtful.size() < doubtful_at_once) continue;
    auto failure = co_await fetch_doubtful(run, doubtful);
    if (failure) co_return failure;
    doubtful.clear();
  }
  auto failure = co_await fetch_doubtful(run, doubtful);
  if (failure) co_return failure;
  parts_.with.statistics.scanned_keys.add(taken);
  if (taken < count) {
    told.end = std::move(told.names[taken].key.name);
    if (run.request.reverse) told.end += '\0';  // the first name behind it
  }
  std::erase_if(items, [](const ListItem& item) { return item.listed.siblings == 0; });
  co_return std::nullopt;
}

Task<std::optional<Failure>> ListPath::fetch_doubtful(Run& run, const std::vector<Listed*>& items) {
  std::size_t room = 0;
  if (run.request.values) room = values_size_max - std::min(run.bytes, values_size_max);
  auto failure = co_await fetch_all(run, items, room);
  if (failure) co_return failure;
  for (const Listed* const item : items) run.bytes += item->size;
  co_return std::nullopt;
}

}  // namespace ouro::kv
