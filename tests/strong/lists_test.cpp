// List pages, cuts, events and cursors.
#include "strong/model/cursors.hpp"
#include "strong/model/page_merge.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <set>

namespace ouro::strong::lists_test {

using namespace fake;
using namespace std::chrono_literals;

PageCall page_of(std::optional<UniqueId> pin = {}) { return {{}, 100, 1 << 20, true, pin}; }

std::string contents(const Page& page) {
  std::string text;
  for (const Listed& item : page.items) text.append(item.key).append(item.value.bytes.view());
  return text;
}

TEST_CASE("a page shows its range, up to its limits") {
  FakeBucket bucket(1);
  bucket.start(txn_of({put_op("a", "1"), put_op("b", "2"), put_op("c", "3"), put_op("d", "4")}));
  const Page range = got<Page>(bucket.start(0, PageCall{{"b", "d"}, 2, 1000, true}));
  CHECK(contents(range) == "b2c3");
  CHECK(!range.more);
  const Page counted = got<Page>(bucket.start(0, PageCall{{}, 3, 1000, false}));
  CHECK(contents(counted) == "abc");
  CHECK((counted.more && counted.items.at(0).size == 1));
  CHECK(contents(got<Page>(bucket.start(0, PageCall{{}, 3, 1, true}))) == "a1");
  CHECK(got<Page>(bucket.start(0, PageCall{{"d", "b"}, 3, 1000})).items.empty());
}

TEST_CASE("a page waits for a committed transaction that inserts into its range") {
  FakeBucket bucket(2);
  const std::string key = bucket.key_in(1);
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), put_op(key, "1")}));
  const Awaited page = bucket.start(1, page_of());
  CHECK(state_of(page) == "waiting");
  CHECK(state_of(bucket.start(1, PageCall{{"x", "y"}, 1, 1})) == "ok");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(contents(got<Page>(page)) == key + "1");
}

TEST_CASE("a cut waits for a committed transaction that is not delivered") {
  FakeBucket bucket(2);
  const std::string key = bucket.key_in(1);
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), put_op(key, "1")}));
  const unsigned coordinator = GENERATE(0U, 1U);  // in rounds, and by holds
  const Awaited cut = bucket.start(coordinator, CutCall{{}, {0, 1}});
  CHECK(state_of(cut) == "waiting");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(contents(got<Page>(bucket.start(1, page_of(got<Cut>(cut).pins.at(1))))) == key + "1");
}

TEST_CASE("a cut shows acknowledged writes and no later ones until it is idle for a minute",
          "[cut_sees_pending]") {
  FakeBucket bucket(2, true);
  const std::string a = bucket.key_in(0), b = bucket.key_in(1);
  const Txn transfer = txn_of({add_op(a, -1), add_op(b, 1)});
  bucket.faults(1).applies = false;
  REQUIRE(state_of(bucket.start(transfer)) == "ok");
  const unsigned coordinator = GENERATE(0U, 1U);  // in rounds, and by holds
  const Awaited cutting = bucket.start(coordinator, CutCall{{}, {0, 1}});
  const Awaited later = bucket.start(transfer);
  CHECK(state_of(cutting) == "waiting");
  bucket.faults(1).applies = true;
  bucket.settle();
  REQUIRE(state_of(later) == "ok");

  const Cut cut = got<Cut>(cutting);
  bucket.advance(59s);
  CHECK(contents(got<Page>(bucket.start(1, page_of(cut.pins.at(1))))) == b + "1");
  const Events since = got<Events>(bucket.start(1, PollCall{cut.positions.at(1)}));
  REQUIRE(since.groups.size() == 1);
  CHECK(since.groups[0].events.at(0).etag == got<TxnResult>(later).results.at(1).value.etag);
  bucket.advance(2s);
  CHECK(state_of(bucket.start(0, page_of(cut.pins.at(0)))) == "cursor_too_old");
  CHECK(state_of(bucket.start(1, page_of(cut.pins.at(1)))) == "ok");
}

TEST_CASE("events come once and in the order of their application", "[event_position][S-65]") {
  FakeBucket bucket(2, true);
  const std::string first = bucket.key_in(1), second = bucket.key_in(1, 1);
  const FeedPosition start = got<Events>(bucket.start(1, PollCall{})).position;
  const Awaited waiting = bucket.start(1, PollCall{start, "", 3000});
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), put_op(first, "1")}));
  CHECK(state_of(waiting) == "waiting");
  Txn expiring = txn_of({put_op(second, "2")});
  expiring.then[0].ttl_seconds = 1;
  bucket.start(expiring);
  const Events early = got<Events>(waiting);
  bucket.delays = nullptr;
  bucket.advance(1100ms);
  bucket.change_leader(1);

  const Events late = got<Events>(bucket.start(1, PollCall{early.position}));
  REQUIRE(late.groups.size() == 2);
  CHECK(late.groups[0].events.at(0).key == first);
  CHECK(late.groups[0].events.at(0).etag < early.groups.at(0).events.at(0).etag);
  CHECK(late.groups[1].events.at(0).etag == 0);
  const Events filtered = got<Events>(bucket.start(1, PollCall{start, "other"}));
  CHECK(filtered.groups.empty());
  CHECK(filtered.position.count == late.position.count);

  bucket.skip(11min);
  bucket.advance(200ms);
  CHECK(bucket.count(1, RowKind::events) == 0);
  CHECK(state_of(bucket.start(1, PollCall{early.position})) == "cursor_too_old");
  CHECK(state_of(bucket.start(1, PollCall{late.position})) == "ok");
  CHECK(state_of(bucket.start(1, PollCall{FeedPosition{0, 99}})) == "cursor_too_old");
}

TEST_CASE("finished cuts do not displace one that is being listed") {
  FakeBucket bucket(1);
  const auto take_cut = [&] { return got<Cut>(bucket.start(0, CutCall{{}, {0}})).pins.at(0); };
  const UniqueId paused = take_cut();
  UniqueId last;
  for (int i = 0; i < 1100; ++i) {
    bucket.skip(1ms);
    last = take_cut();
    bucket.start(0, UnpinCall{last});
  }
  CHECK(state_of(bucket.start(0, page_of(paused))) == "ok");
  CHECK(state_of(bucket.start(0, page_of(last))) == "ok");
}

TEST_CASE("each event has the value that it wrote, until a full disk needs the space") {
  FakeBucket bucket(1, true);
  const FeedPosition start = got<Events>(bucket.start(0, PollCall{})).position;
  bucket.start(txn_of({remove_op("a"), put_op("b", "other"), put_op("k", "1")}));
  bucket.start(txn_of({add_op("k", 1)}));
  bucket.start(txn_of({remove_op("k")}));
  std::string values;
  for (const EventGroup& group : got<Events>(bucket.start(0, PollCall{start, "k", 0, true})).groups)
    values += group.events.at(0).value ? group.events[0].value->bytes.view() : "-";
  CHECK(values == "12-");
  CHECK(!got<Events>(bucket.start(0, PollCall{start})).groups.at(0).events.at(0).value);

  bucket.faults(0).writable = Error{ErrorCode::no_space, "the disk is full"};
  bucket.faults(0).out_of_space = true;
  bucket.faults(0).log_limit = 0;
  bucket.advance(300ms);
  CHECK(bucket.count(0, RowKind::new_value) == 0);
  CHECK(state_of(bucket.start(0, PollCall{start, "k", 0, true})) == "cursor_too_old");
  CHECK(got<Events>(bucket.start(0, PollCall{start, "k"})).groups.size() == 3);
}

TEST_CASE("once a watch has begun, a leader that does not know of the property logs events") {
  FakeBucket bucket(1);
  bucket.start(txn_of({put_op("before", "1")}));
  FeedPosition start;
  SECTION("at the present") { start = got<Events>(bucket.start(0, PollCall{})).position; }
  SECTION("at a cut") { start = got<Cut>(bucket.start(0, CutCall{{}, {0}, true})).positions.at(0); }
  bucket.change_leader(0);
  bucket.start(txn_of({put_op("after", "1")}));
  const Events events = got<Events>(bucket.start(0, PollCall{start}));
  REQUIRE(events.groups.size() == 1);
  CHECK(events.groups[0].events.at(0).key == "after");
}

Page merge_shard_pages(const std::vector<Page>& pages, std::size_t limit, bool reverse = false) {
  PageMerge merge({{.reverse = reverse}, limit}, pages.size(), false);
  REQUIRE(merge.next_round(true).size() == pages.size());
  REQUIRE(!merge.take({pages.begin(), pages.end()}));
  REQUIRE(merge.next_round(true).empty());
  const IndexListing listing = std::move(merge).finish().listing;
  return {listing.items, listing.more};
}

TEST_CASE("merged pages end where a shard may have omitted keys") {
  const Page truncated{{{"a"}, {"c"}}, true}, complete{{{"b"}, {"d"}}, false};
  const Page merged = merge_shard_pages({truncated, complete}, 10);
  CHECK(contents(merged) == "abc");
  CHECK(merged.more);
  CHECK(merge_shard_pages({complete, {}}, 1).more);
  CHECK(!merge_shard_pages({complete, {}}, 2).more);
}

TEST_CASE("reverse pages return the keys of their range in descending order") {
  FakeBucket bucket(1);
  SeededRandom random(1);
  std::set<std::string> keys;
  for (int round = 0; round < 10; ++round) {
    Txn txn;
    for (int i = 0; i < 100; ++i) {
      std::string key(1 + random.below(2) * 30, 'k');
      for (std::uint64_t left = random.below(6); left > 0; --left)
        key += std::string_view("\0\1a\xff", 4).at(random.below(4));
      txn.then.push_back(put_op(key, std::string(random.one_in(100) ? 300'000 : 1, 'v')));
      keys.insert(key);
    }
    REQUIRE(state_of(bucket.start(txn)) == "ok");
  }
  for (const std::uint32_t limit : {1U, 7U, 1000U}) {
    const List list{
        .start = limit == 7 ? "k\1" : "", .end = limit == 7 ? "kl" : "", .reverse = true};
    std::vector<std::string> listed, expected;
    Cursor cursor;
    for (bool more = true; more;) {
      const Page page = got<Page>(
          bucket.start(0, PageCall{remaining_range(list, cursor), limit, 1 << 19, true, {}, true}));
      REQUIRE((!page.items.empty() && page.items.size() <= limit));
      for (const Listed& item : page.items) listed.push_back(cursor.next = item.key);
      more = page.more;
    }
    for (auto key = keys.rbegin(); key != keys.rend(); ++key)
      if (range_of(list).contains(*key)) expected.push_back(*key);
    CHECK(expected.size() > 100);
    CHECK(listed == expected);
  }
}

TEST_CASE("merged reverse pages end where a shard may have omitted keys") {
  const Page truncated{{{"d"}, {"b"}}, true}, complete{{{"c"}, {"a"}}, false};
  CHECK(contents(merge_shard_pages({truncated, complete}, 10, true)) == "dcb");
  CHECK(list_scope({.reverse = true}) != list_scope({}));
  CHECK(remaining_range({.end = "m", .reverse = true}, {.next = "z"}).end == "m");
}

TEST_CASE("the range of a list is the intersection of its prefix and its bounds") {
  CHECK(range_of({.prefix = "ab"}).end == "ac");
  CHECK(range_of({.prefix = "a\xff"}).end == "b");
  CHECK(range_of({.prefix = "\xff"}).end.empty());
  CHECK(range_of({.prefix = "ab", .start = "a"}).start == "ab");
  CHECK(range_of({.prefix = "ab", .end = "z"}).end == "ac");
  CHECK(range_of({.prefix = "ab", .end = "abc"}).end == "abc");
}

TEST_CASE("a cursor is valid for one request on one bucket") {
  const Cursor fresh{.first_era = 3, .scope = watch_scope("p")};
  Cursor cursor = fresh;
  cursor.positions = {{0, 5}, {0, 9}};
  const std::string text = format_cursor(cursor, {});
  CHECK(parse_cursor(text, fresh, {.first_shards = 2}, "", {})->positions.at(1).count == 9);
  const auto failure = [](const Outcome<Cursor>& parsed) { return name(parsed.error().code); };
  CHECK(failure(parse_cursor(text, fresh, {.first_shards = 4}, "", {})) == "invalid_argument");
  CHECK(failure(parse_cursor(text.substr(4), fresh, {.first_shards = 2}, "", {})) ==
        "invalid_argument");
  CHECK(failure(parse_cursor(text, {.first_era = 3, .scope = 1}, {.first_shards = 2}, "", {})) ==
        "invalid_argument");
  CHECK(failure(parse_cursor(text, {.first_era = 4, .scope = fresh.scope}, {.first_shards = 2}, "",
                             {})) == "cursor_too_old");
}

}  // namespace ouro::strong::lists_test
