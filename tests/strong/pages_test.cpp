// Pages in two rounds, lists beside transactions, and the reservations of updates.
#include "strong/leader/page_scan.hpp"
#include "strong/model/settled_range.hpp"
#include "strong/row_heads.hpp"
#include "tests/strong/growing_bucket.hpp"
#include "tests/strong/indexed_bucket.hpp"
#include "tests/strong/merged_page.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/step_timers.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::strong::pages_test {

using namespace fake;
using namespace std::chrono_literals;

std::string key_of(std::size_t number) { return "key/" + std::to_string(1000 + number); }

std::string document(std::size_t number, std::size_t padding = 1000) {
  return "{\"n\":" + std::to_string(number) + R"(,"pad":")" + std::string(padding, 'x') + "\"}";
}

void fill(IndexedBucket& bucket, std::size_t keys, std::size_t padding = 1000) {
  for (std::size_t n = 0; n < keys; ++n)
    REQUIRE(bucket.put(key_of(n), document(n, padding)) == "ok");
}

TEST_CASE("a page of many shards moves little more than it returns", "[pages]") {
  IndexedBucket bucket(16);
  bucket.build({.fields = {"n"}});
  fill(bucket, 200);
  for (const std::string query : {"list", "", R"({"where":{"pad":{"prefix":"x"}}})"}) {
    for (const bool reverse : {false, true}) {
      PageOrder order{{.values = true, .reverse = reverse}, 25};
      if (query != "list") order.call.index = bucket.range_of_query(query);
      const MergeRun run = merge_page(bucket, order);
      REQUIRE(run.listing.items.size() == 25);
      for (std::size_t at = 0; at < 25; ++at) {
        CHECK(run.listing.items[at].key == key_of(reverse ? 199 - at : at));
        CHECK(run.listing.items[at].value.bytes.view() == document(reverse ? 199 - at : at));
      }
      CHECK(run.listing.more);
      CHECK(run.traffic < 25 * 1500);
    }
  }
}

TEST_CASE("pages that end at their byte limit list every key of a cut once", "[pages]") {
  IndexedBucket bucket(8);
  fill(bucket, 40, 10'000);
  PageOrder order{{.values = true}, 1000, 45'000};
  order.pins = got<Cut>(bucket.start(0, CutCall{{}, bucket.layout().all()})).pins;
  fill(bucket, 41, 1);
  for (std::size_t next = 0; next < 40;) {
    const MergeRun run = merge_page(bucket, order);
    REQUIRE(run.listing.items.size() == 5);
    for (const Listed& item : run.listing.items)
      CHECK(item.value.bytes.view() == document(next++, 10'000));
    CHECK(run.listing.more == (next < 40));
    CHECK(run.traffic < 55'000);
    order.call.range.start = run.listing.next;
  }
}

TEST_CASE("only a shard that limits the merge is asked again, and small values need no fetch",
          "[pages]") {
  IndexedBucket bucket(8);
  bucket.build({.fields = {"n"}});
  for (unsigned n = 0; n < 60; ++n)
    bucket.put(bucket.key_in(n < 52 ? 3 : n % 8, n), document(n, 1));
  const MergeRun run = merge_page(bucket, {{.index = bucket.range_of_query("{}")}, 40});
  CHECK(run.calls == std::vector<std::size_t>{8, 1});
  REQUIRE(run.listing.items.size() == 40);
  CHECK(run.listing.items.back().value.bytes.view() == document(39, 1));
}

TEST_CASE("a shard sends only the attributes that are asked for", "[pages]") {
  IndexedBucket bucket(2);
  bucket.build({.fields = {"n"}});
  const std::string large = R"("$$l":")" + std::string(500, 'l') + '"';
  bucket.put("a", R"({"n":1,"other":{"n":2}})");
  bucket.put("b", "{" + large + R"(,"l":0,"n":2})");
  for (const bool outlined : {false, true}) {
    const PageCall call{.index = bucket.range_of_query(""), .attributes = {"n", "$l", "n"}};
    const MergeRun run = merge_page(bucket, {call, 9}, outlined);
    CHECK(run.listing.items.at(0).value.bytes.view() == R"({"n":1})");
    CHECK(run.listing.items.at(1).value.bytes.view() == "{" + large + R"(,"n":2})");
  }
}

TEST_CASE("all rounds of a page read one snapshot, or fail", "[pages][page_snapshot]") {
  IndexedBucket bucket(1);
  fill(bucket, 3);
  const PageOrder order{{.values = true}, 9};
  const MergeRun run = merge_page(bucket, order, true, [&] { fill(bucket, 3, 999); });
  CHECK(run.listing.items.at(2).value.bytes.view() == document(2));
  CHECK(merge_page(bucket, order, true, [&] { bucket.change_leader(0); }).state ==
        "cursor_too_old");
  CHECK(merge_page(bucket, order, true, [&] { bucket.advance(6s); }).state == "cursor_too_old");
}

TEST_CASE("a brief snapshot lasts until a fetch succeeds", "[pages]") {
  IndexedBucket bucket(1);
  fill(bucket, 1);
  const Page first =
      got<Page>(bucket.start(0, PageCall{.values = true, .step = PageStep::outline}));
  const PageCall fetch{.pin = first.outline.value().snapshot,
                       .step = PageStep::fetch,
                       .brief = true,
                       .keys = {key_of(0)}};
  bucket.faults(0).unreadable = true;
  CHECK(got<Failure>(bucket.start(0, fetch)).code == FailureCode::storage);
  bucket.faults(0).unreadable = false;
  CHECK(got<Page>(bucket.start(0, fetch)).items.at(0).value.bytes.view() == document(0));
  CHECK(state_of(bucket.start(0, fetch)) == "cursor_too_old");
}

/// Responds to a get as if every value were in a value file.
struct SeparatedRows final : Rows {
  explicit SeparatedRows(const Leadership& leader) : stored(leader.rows()) {}

  Result<std::optional<SharedBytes>> get(std::string_view key,
                                         engine::ReadOptions options) const override {
    Result<std::optional<SharedBytes>> row = stored->get(key, options);
    if (!row || !*row) return row;
    const std::string_view bytes = (*row)->view();
    const std::optional<engine::ValueSplit> split = split_key_row(key, bytes);
    if (!split) return row;
    if (options.body.is_whole()) {
      ++values_read;
      return row;
    }
    const auto& [mark, head_size] = *split;
    return std::optional(SharedBytes(mark + std::string(bytes.substr(0, head_size))));
  }
  std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                         engine::ReadOptions options) const override {
    return stored->scan(std::move(range), options);
  }
  std::shared_ptr<const engine::Snapshot> snapshot() const override { return stored->snapshot(); }

  std::shared_ptr<const Rows> stored;
  mutable unsigned values_read = 0, groups_read = 0;

 private:
  Status get_group(std::span<engine::Lookup> lookups, engine::ReadOptions options) const override {
    ++groups_read;
    for (engine::Lookup& lookup : lookups) REQUIRE(Rows::get(std::span(&lookup, 1), options));
    return {};
  }
};

TEST_CASE("an outline reads values only if the index does not decide the query", "[pages]") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  fill(bucket, 3);
  const auto values_read_for = [&](const char* query) {
    const SeparatedRows rows(bucket.leader(0));
    const PageCall call{.items_max = 9,
                        .bytes_max = 1 << 20,
                        .index = bucket.range_of_query(query),
                        .step = PageStep::outline};
    const Outcome<Page> page = scan_page(rows, call, {}).finish();
    REQUIRE(page);
    REQUIRE(page->items.size() == 2);
    CHECK(page->items[0].key == key_of(1));
    CHECK(page->outline.value().withheld.at(0) >= document(1).size());
    return rows.values_read;
  };
  CHECK(values_read_for(R"({"where":{"n":{"gt":0}}})") == 0);
  CHECK(values_read_for(R"({"where":{"n":{"gt":0},"pad":{"prefix":"x"}}})") == 2);
}

TEST_CASE("a shard reads a page in groups, and ends it after one if it is late", "[pages]") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  fill(bucket, 100, 10);
  for (const bool indexed : {false, true}) {
    for (const bool reverse : {false, true}) {
      const SeparatedRows rows(bucket.leader(0));
      const PageSource source{rows.snapshot()};
      PageCall call{.items_max = 90, .bytes_max = 1 << 20, .reverse = reverse};
      if (indexed) call.index = bucket.range_of_query("{}");
      for (const StepTimer* const timer : {&always_pausing, &always_late}) {
        const Outcome<Page> page = scan_page(rows, call, source, *timer).finish();
        REQUIRE(page);
        CHECK(page->more);
        CHECK(page->items.size() == (timer == &always_late ? 32 : 90));
        for (std::size_t at = 0; at < page->items.size(); ++at)
          CHECK(page->items[at].key == key_of(reverse ? 99 - at : at));
      }
      CHECK(rows.groups_read == (indexed ? 4 : 0));
    }
  }
}

TEST_CASE("a late fetch shortens a page", "[pages]") {
  IndexedBucket bucket(2);
  fill(bucket, 100, 300);
  const auto read_late = [&bucket](const PageCall& call) {
    PageMerge merge({call, 100}, 2, true);
    for (auto round = merge.next_round(true); !round.empty(); round = merge.next_round(true)) {
      std::vector<ShardResponse> responses;
      for (PageMerge::Ask& ask : round) {
        const SeparatedRows rows(bucket.leader(ask.place));
        const PageSource source{rows.snapshot()};
        const StepTimer& timer = ask.call.step == PageStep::fetch ? always_late : untimed;
        responses.emplace_back(*scan_page(rows, ask.call, source, timer).finish());
      }
      const auto failure = merge.take(std::move(responses));
      REQUIRE_FALSE(failure);
    }
    return std::move(merge).finish().listing;
  };
  for (const bool reverse : {false, true}) {
    const IndexListing page = read_late({.values = true, .reverse = reverse});
    const std::size_t count = page.items.size();
    REQUIRE((page.more && count > 0 && count < 100));
    for (std::size_t at = 0; at < count; ++at)
      CHECK(page.items[at].value.bytes.view() == document(reverse ? 99 - at : at, 300));
    CHECK(page.next == (reverse ? key_of(99 - count) + '\0' : key_of(count)));
  }
  CHECK(read_late({.values = true, .tables = {1}}).more);
}

TEST_CASE("a page fetches the values that a split has moved since its outline", "[pages]") {
  growth::Growing bucket;
  bucket.put(bucket.key(1), document(1));
  const MergeRun run = merge_page(bucket, {{.values = true}, 9}, true, [&] {
    bucket.grow();
    bucket.finish();
  });
  CHECK(run.listing.items.at(0).value.bytes.view() == document(1));
}

TEST_CASE("the rounds of a page read a logged pin through changes of the leaders", "[pages]") {
  for (const bool reverse : {false, true}) {
    IndexedBucket bucket(2);
    fill(bucket, 6);
    PageOrder order{{.values = true, .reverse = reverse}, 9};
    order.pins = got<Cut>(bucket.start(0, CutCall{.shards = {0, 1}, .logged = true})).pins;
    const auto change_leaders = [&] {
      for (const unsigned shard : {0U, 1U}) bucket.change_leader(shard);
      bucket.settle();
    };
    REQUIRE(bucket.write(txn_of({remove_op(key_of(4)), put_op(key_of(6), "new")})) == "ok");
    change_leaders();
    const MergeRun run = merge_page(bucket, order, true, [&] {
      fill(bucket, 3, 1);
      change_leaders();
    });
    REQUIRE(run.listing.items.size() == 6);
    for (std::size_t at = 0; at < 6; ++at)
      CHECK(run.listing.items[at].value.bytes.view() == document(reverse ? 5 - at : at));
  }
}

TEST_CASE("brief snapshots displace each other, but no cut", "[pages]") {
  IndexedBucket bucket(1);
  fill(bucket, 1);
  const UniqueId cut = got<Cut>(bucket.start(0, CutCall{{}, {0}})).pins.at(0);
  const auto crowd = [&] {
    for (int page = 0; page < 1100; ++page)
      bucket.start(0, PageCall{.values = true, .step = PageStep::outline});
  };
  CHECK(merge_page(bucket, {{.values = true}, 9}, true, crowd).state == "cursor_too_old");
  CHECK(state_of(bucket.start(0, PageCall{.pin = cut})) == "ok");
}

/// Shard 1 is listed while transactions are acknowledged but not delivered to it.
struct Undelivered : IndexedBucket {
  Undelivered() : IndexedBucket(2) {
    delays = [this](const Sent& sent) {
      const auto* const resolve = std::get_if<ResolveCall>(&sent.request);
      return resolve != nullptr && !resolve->part.writes.empty() &&
             std::ranges::count(withheld, resolve->part.writes[0].key) > 0;
    };
    commit();
    page = start(1, PageCall{.items_max = 100, .bytes_max = 1 << 20});
  }

  void commit() {
    withheld.push_back(key_in(1, ++commits));
    REQUIRE(write(txn_of({put_op(key_in(0, commits), "1"), put_op(withheld.back(), "1")})) == "ok");
  }
  void deliver_oldest() {
    withheld.erase(withheld.begin());
    settle();
  }

  std::vector<std::string> withheld;
  unsigned commits = 0;
  Awaited page;
};

TEST_CASE("a list delays no writer, and shows no write without an earlier transaction",
          "[pages][page_settled]") {
  Undelivered bucket;
  bucket.commit();
  CHECK(bucket.put(bucket.key_in(1), "later") == "ok");
  bucket.deliver_oldest();
  CHECK(state_of(bucket.page) == "waiting");
  bucket.deliver_oldest();
  CHECK(got<Page>(bucket.page).items.size() == 3);
}

TEST_CASE("a list does not pass a transaction that is resolved but not applied", "[pages]") {
  IndexedBucket bucket(2);
  bucket.faults(1).confirms = false;
  const Awaited page = bucket.start(1, PageCall{.items_max = 100, .bytes_max = 1 << 20});
  bucket.faults(1).applies = false;
  bucket.write(txn_of({put_op(bucket.key_in(0), "1"), put_op(bucket.key_in(1), "1")}));
  bucket.faults(1).confirms = true;
  bucket.settle();
  CHECK(state_of(page) == "waiting");
  bucket.faults(1).applies = true;
  bucket.settle();
  CHECK(got<Page>(page).items.size() == 1);
}

TEST_CASE("a list that keeps meeting transactions holds its range, but gives way", "[pages]") {
  Undelivered bucket;
  for (int conflict = 0; conflict < 2; ++conflict) {
    bucket.commit();
    bucket.deliver_oldest();
  }
  const Awaited write = bucket.start(txn_of({put_op(bucket.key_in(1), "1")}));
  CHECK(state_of(write) == "waiting");
  SECTION("the transaction ends") {
    bucket.deliver_oldest();
    CHECK(got<Page>(bucket.page).items.size() == 3);
    CHECK(state_of(write) == "ok");
  }
  SECTION("the transaction is stuck") {
    bucket.advance(150ms);
    CHECK(state_of(write) == "ok");
    bucket.deliver_oldest();
    CHECK(got<Page>(bucket.page).items.size() == 4);
  }
}

TEST_CASE("a range is settled up to the first key that a transaction may write", "[pages]") {
  const ReadSet keys{{{"b", false}, {"d", true}, {"f", true}}};
  CHECK(settled_range({}, false, {&keys}).value().end == "d");
  CHECK(settled_range({}, true, {&keys}).value().start == std::string("f\0", 2));
  CHECK(!settled_range({"a", "d"}, false, {&keys}));
  const ReadSet everything{.ranges = {{{}, true}}};
  for (const bool reverse : {false, true})
    CHECK(!settled_range({}, reverse, {&everything, &keys}).value().contains("a"));
}

TEST_CASE("a candidate is reserved once, until it is released or a second has passed", "[pages]") {
  IndexedBucket bucket(1);
  using Places = std::vector<std::uint32_t>;
  const auto reserve = [&] { return got<Reserved>(bucket.start(0, Reserve{{7, 8, 9}, 2})).places; };
  CHECK(reserve() == Places{0, 1});
  CHECK(reserve() == Places{2});
  CHECK(reserve().empty());
  bucket.start(0, Reserve{.released = {8}});
  CHECK(reserve() == Places{1});
  bucket.advance(1100ms);
  CHECK(reserve() == Places{0, 1});
}

}  // namespace ouro::strong::pages_test
