#include "strong/service/listing.hpp"

#include "runtime/coroutine.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t listing_items_max = 10'000;
/// Divided among the shards. Each may exceed its share by one item.
constexpr std::size_t listing_bytes_max = std::size_t{4} << 20;
constexpr Duration unpin_timeout = std::chrono::seconds(1);

std::vector<LeaderCall> page_calls(const BucketRoute& route, const List& list, ShardPages& pages) {
  const std::vector<std::uint32_t> shards = route.layout.shards_of(list.prefix);
  auto& [request, cursor, deadline] = pages;
  request.tables = route.listed_tables;
  // Twice a shard's expected share, so that pages are rarely short.
  request.items_max =
      static_cast<std::uint32_t>(std::min(list.limit, 2 * list.limit / shards.size() + 32));
  request.bytes_max = static_cast<std::uint32_t>(listing_bytes_max / shards.size());
  std::vector<LeaderCall> calls;
  calls.reserve(shards.size());
  for (std::size_t at = 0; at < shards.size(); ++at) {
    if (!cursor.pins.empty()) request.pin = cursor.pins[at];
    calls.push_back(
        {route.address(shards[at]), route.encode(request), RetryState::Kind::read, deadline});
  }
  return calls;
}

}  // namespace

std::optional<Failure> check_list(const List& list) {
  if (list.limit < 1 || list.limit > listing_items_max)
    return Failure{FailureCode::invalid_argument, "limit is " + std::to_string(list.limit) +
                                                      "; it must be 1 to " +
                                                      std::to_string(listing_items_max)};
  if (std::max({list.prefix.size(), list.start.size(), list.end.size()}) > strong_key_size_max)
    return Failure{
        FailureCode::invalid_argument,
        "prefix, start and end may have up to " + std::to_string(strong_key_size_max) + " bytes"};
  return std::nullopt;
}

void release_cut(ShardClient& client, const BucketRoute& route, const List& list,
                 const Cursor& cursor) {
  if (!route.supports(Feature::strong_v2)) return;
  const std::vector<std::uint32_t> shards = route.layout.with(cursor.splits).shards_of(list.prefix);
  for (std::size_t at = 0; at < cursor.pins.size(); ++at)
    client.notify({route.address(shards[at]), encode_shard_request(UnpinCall{cursor.pins[at]}),
                   RetryState::Kind::read, client.clock().now() + unpin_timeout});
}

Task<Outcome<Listing>> list_keys(ShardClient& client, BucketRoute route, List list,
                                 Instant deadline) {
  if (auto failure = check_list(list)) co_return *failure;
  if (list.reverse)
    if (auto failure =
            route.check_level("a reverse scan of a strong bucket", Feature::strong_documents))
      co_return *failure;
  Cursor cursor{.first_era = route.first_era, .scope = list_scope(list)};
  if (!list.cursor.empty()) {
    Outcome<Cursor> parsed =
        parse_cursor(list.cursor, cursor, route.layout, list.prefix, route.founding_mark);
    if (!parsed) co_return parsed.error();
    cursor = std::move(*parsed);
  }
  if (list.snapshot && cursor.pins.empty()) {
    const Outcome<void> taken = co_await take_cut(client, route, list, cursor, deadline);
    if (!taken) co_return taken.error();
  }
  Outcome<Page> page = co_await read_page(client, route, list, cursor, deadline);
  if (!page) co_return page.error();

  Listing listing{std::move(page->items), page->more};
  listing.partition = route.layout.is_partition(list.prefix);
  if (listing.more) listing.cursor = format_cursor(cursor, route.founding_mark);
  if (list.snapshot && route.watched)
    listing.since = format_cursor({.first_era = route.first_era,
                                   .scope = watch_scope(list.prefix),
                                   .positions = cursor.positions,
                                   .splits = cursor.splits},
                                  route.founding_mark);
  co_return listing;
}

Task<Outcome<void>> take_cut(ShardClient& client, BucketRoute route, const List& list,
                             Cursor& cursor, Instant deadline) {
  const bool watched = route.watched && route.supports(Feature::strong_v2);
  std::vector<std::uint32_t> shards;
  ShardResponse response;
  do {
    shards = route.layout.shards_of(list.prefix);
    LeaderCall call{route.address(shards[0]),
                    route.encode(CutCall{range_of(list), shards, watched}), RetryState::Kind::read,
                    deadline};
    response = co_await client.call(std::move(call));
  } while (has_moved(response) && client.refresh(route));
  Outcome<Cut> cut = expect_response<Cut>(std::move(response));
  if (!cut) co_return cut.error();
  if (cut->pins.size() != shards.size() || cut->positions.size() != shards.size())
    co_return Failure{FailureCode::timeout, "a shard's leader sent an incomplete cut"};
  cursor.splits = route.layout.splits;
  cursor.pins = std::move(cut->pins);
  cursor.positions = std::move(cut->positions);
  co_return Outcome<void>();
}

Task<std::vector<ShardResponse>> ask_shards(ShardClient& client, BucketRoute route,
                                            const List& list, ShardPages pages) {
  const Cursor& cursor = pages.cursor;
  if (!cursor.pins.empty()) route.layout.splits = cursor.splits;
  std::vector<ShardResponse> responses;
  do {
    std::vector<LeaderCall> calls = page_calls(route, list, pages);
    responses = co_await client.call_all(std::move(calls));
  } while (cursor.pins.empty() && std::ranges::any_of(responses, has_moved) &&
           client.refresh(route));
  co_return responses;
}

Task<Outcome<Page>> read_page(ShardClient& client, BucketRoute route, const List& list,
                              Cursor& cursor, Instant deadline) {
  ShardPages request{
      {.range = remaining_range(list, cursor), .values = list.values, .reverse = list.reverse},
      cursor,
      deadline};
  std::vector<ShardResponse> responses =
      co_await ask_shards(client, route, list, std::move(request));
  std::vector<Page> pages;
  pages.reserve(responses.size());
  for (ShardResponse& response : responses) {
    Outcome<Page> page = expect_response<Page>(std::move(response));
    if (!page) co_return page.error();
    pages.push_back(std::move(*page));
  }
  Page merged = merge_shard_pages(std::move(pages), list.limit, list.reverse);
  if (!merged.items.empty()) {
    cursor.next = merged.items.back().key;
    if (!list.reverse) cursor.next += '\0';
  }
  if (!merged.more) release_cut(client, route, list, cursor);
  co_return merged;
}

}  // namespace ouro::strong
