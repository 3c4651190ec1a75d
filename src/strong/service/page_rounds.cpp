#include "strong/service/page_rounds.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// With so few shards, the values that a merge discards cost less than a second round.
constexpr std::size_t one_round_shards_max = 4;
/// After so many lost snapshots a page is read in one round, which needs none.
constexpr unsigned lost_snapshots_max = 2;
constexpr Duration refill_time_max = std::chrono::seconds(1);

Task<Outcome<MergedPage>> run_page_rounds(ShardClient& client, const BucketRoute& route,
                                          const PageRead& read, bool may_outline) {
  const std::vector<std::uint32_t> shards = route.layout.shards_of(read.prefix);
  PageMerge merge(read.order, shards.size(), may_outline && shards.size() > one_round_shards_max);
  for (Instant refill_until = Instant::max();;) {
    std::vector<LeaderCall> calls;
    for (PageMerge::Ask& ask : merge.next_round(client.clock().now() < refill_until))
      calls.push_back({route.address(shards[ask.place]), route.encode(std::move(ask.call)),
                       RetryState::Kind::read, read.deadline});
    if (calls.empty()) co_return std::move(merge).finish();
    std::vector<ShardResponse> responses = co_await client.call_all(std::move(calls));
    if (auto failure = merge.take(std::move(responses))) co_return *failure;
    const Instant now = client.clock().now();
    refill_until = std::min(refill_until,
                            now + std::min<Duration>((read.deadline - now) / 5, refill_time_max));
  }
}

}  // namespace

Task<Outcome<MergedPage>> gather_page(ShardClient& client, BucketRoute route, PageRead read) {
  const bool has_cut = !read.cursor.pins.empty();
  if (has_cut) route.layout.splits = read.cursor.splits;
  read.order.pins = read.cursor.pins;
  read.order.call.tables = route.listed_tables;
  read.order.call.ignores_locks = route.restoring;
  for (unsigned lost = 0;;) {
    const bool may_outline = !read.order.aggregates && lost < lost_snapshots_max;
    Outcome<MergedPage> page = co_await run_page_rounds(client, route, read, may_outline);
    if (page || has_cut) co_return page;
    if (may_outline && page.error().code == FailureCode::cursor_too_old)
      ++lost;
    else if (page.error().moved == 0 || !client.refresh(route))
      co_return page;
  }
}

}  // namespace ouro::strong
