#include "kv/feed/change_log.hpp"

#include "kv/feed/value_backlog.hpp"
#include "kv/model/closed_boots.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"

#include <limits>

namespace change_log_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

ChangesOrder order_of(DotSet told = {}) {
  ChangesOrder order;
  order.arc_count = 4;
  order.n = arc1.n;
  order.bucket = "bucket";
  order.generation = 1;
  order.arcs.push_back({arc1.arc, std::move(told)});
  return order;
}

ArcNews news_of(TransferHost& host, const ChangesOrder& order, std::size_t rows = 1000,
                const cluster::ClosedBoots* closed = nullptr) {
  const Result<std::vector<ArcNews>> news = read_news(host.db(), order, rows, closed);
  REQUIRE(news.has_value());
  REQUIRE(news->size() == 1);
  return news->front();
}

DotSet dots_of(const ArcNews& news) {
  DotSet dots = news.others;
  for (const ChangedKey& key : news.keys) dots.add(key.dots);
  return dots;
}

/// Closes the only boot of the host's stored clock, or all boots of its node.
cluster::ClosedBoots close_boot(TransferHost& host, bool removed = false) {
  const DotSet seen = host.clock();
  Actor boot = seen.intervals().front().actor;
  if (removed) boot.boot = std::numeric_limits<Boot>::max();
  cluster::ClosedBoots closed{1, {{boot.node, boot.boot}}, 4, {{arc1.arc, arc1.n, seen.hash()}}};
  engine::Batch batch;
  batch.put(clocks_table, clock_key(arc1), encode_clock(kv::dots_of(closed.up_to)));
  REQUIRE(host.db().commit_sync(std::move(batch), engine::Durability::disk).has_value());
  return closed;
}

}  // namespace

TEST_CASE("the log names the keys of what was not told") {
  Transfer t;
  fill(t.a(), 5);
  const DotSet told = t.a().clock();
  t.a().put(2, "new");
  t.a().put(2, "newer");
  t.a().remove(4);
  const ArcNews news = news_of(t.a(), order_of(told));
  CHECK(news.seen == t.a().clock().difference(told));
  REQUIRE(news.keys.size() == 2);
  CHECK(news.keys[0].data_key == key_of(2));
  CHECK(news.keys[0].dots.dot_count() == 2);
  CHECK(news.keys[1].data_key == key_of(4));
  CHECK(news_of(t.a(), order_of(t.a().clock())).keys.empty());
}

TEST_CASE("writes to other buckets and prefixes are counted and not named") {
  Transfer t;
  fill(t.a(), 20);
  ChangesOrder order = order_of();
  order.bucket = "other";
  CHECK(news_of(t.a(), order).keys.empty());
  CHECK(news_of(t.a(), order).others == t.a().clock());
  order = order_of();
  order.prefix = "k000001";
  CHECK(news_of(t.a(), order).keys.size() == 10);
  CHECK(dots_of(news_of(t.a(), order)) == t.a().clock());
}

TEST_CASE("many changes come in parts") {
  Transfer t;
  fill(t.a(), 20);
  DotSet told;
  int parts = 0;
  for (bool more = true; more; ++parts) {
    const ArcNews news = news_of(t.a(), order_of(told), 6);
    CHECK(news.keys.size() <= 6);
    told.add(dots_of(news));
    more = news.more;
  }
  CHECK(parts == 4);
  CHECK(told == t.a().clock());
}

TEST_CASE("what is left of a closed boot is no change") {
  Transfer t;
  fill(t.a(), 3);
  const DotSet told = t.a().clock();
  cluster::ClosedBoots closed = close_boot(t.a());
  SECTION("in the same ring") {}
  SECTION("after the arcs were doubled") {
    closed.arcs /= 2;
    closed.digests.front().arc /= 2;
  }
  const ArcNews late = news_of(t.a(), order_of(told), 1000, &closed);
  CHECK(late.keys.empty());
  CHECK_FALSE(late.seen.empty());
  CHECK(late.seen == late.others);
  const ArcNews first = news_of(t.a(), order_of(), 2, &closed);
  REQUIRE(first.more);
  const ArcNews second = news_of(t.a(), order_of(dots_of(first)), 2, &closed);
  CHECK(first.keys.size() + second.keys.size() == 3);
  CHECK(dots_of(second) == kv::dots_of(closed.up_to).difference(dots_of(first)));
}

TEST_CASE("the changes of a removed node come in parts, and can be taken back") {
  Transfer t;
  fill(t.a(), 3);
  const cluster::ClosedBoots closed = close_boot(t.a(), true);
  const DotSet all = kv::dots_of(closed.up_to);
  const ArcNews first = news_of(t.a(), order_of(), 2, &closed);
  REQUIRE(first.keys.size() == 2);
  const ArcNews second = news_of(t.a(), order_of(dots_of(first)), 2, &closed);
  CHECK_FALSE(second.more);
  CHECK(second.keys.size() == 1);
  // DotSet::difference() keeps all dots of a removed node.
  CHECK(second.seen == all);
  CHECK(second.others == all);

  ValueBacklog backlog;
  backlog.add({"undelivered", 0, 1, first.keys[1].dots});
  backlog.seal(0);
  FeedCursor cursor;
  cursor.arcs[0] = all;
  backlog.rewind(cursor);
  const ArcNews again = news_of(t.a(), order_of(cursor.arcs[0].value_or(all)), 2, &closed);
  REQUIRE(again.keys.size() == 1);
  CHECK(again.keys[0].data_key == first.keys[1].data_key);
  CHECK(again.seen == dots_of(again));
}

TEST_CASE("a write of a closed boot whose row was trimmed is seen and not named") {
  Transfer t;
  fill(t.a(), 3);
  t.a().index_log();
  const Interval writes = t.a().clock().intervals().front();
  const Dot last{writes.actor, writes.last};
  const DotSet earlier = t.a().clock().difference({last});
  const cluster::ClosedBoots closed = close_boot(t.a());
  engine::Batch batch;
  batch.remove(changes_table, change_key(arc1, last));
  REQUIRE(t.a().db().commit_sync(std::move(batch), engine::Durability::disk).has_value());
  for (const DotSet& told : {DotSet(), earlier}) {
    const ArcNews news = news_of(t.a(), order_of(told), 1000, &closed);
    CHECK(news.seen.contains(last));
    CHECK_FALSE(dots_of(news).contains(last));
  }
}

TEST_CASE("changes whose row was trimmed are seen and not named") {
  Transfer t;
  fill(t.a(), 3);
  t.a().index_log();
  const auto rows = t.a().db().scan(changes_table, {});
  rows->seek_to_first();
  engine::Batch batch;
  batch.remove(changes_table, rows->key());
  REQUIRE(t.a().db().commit_sync(std::move(batch), engine::Durability::disk).has_value());
  const ArcNews news = news_of(t.a(), order_of());
  CHECK(news.seen == t.a().clock());
  CHECK(dots_of(news).dot_count() == 2);
}

// Watches were told to list their bucket anew.
TEST_CASE("a log that is being cut in two is not taken for trimmed") {
  Transfer t;
  fill(t.a(), 5);
  REQUIRE(t.a().home().gate().follow(arc1.bits + 1));
  t.scheduler.run_for(std::chrono::seconds(1));
  ChangesOrder order = order_of();
  order.arc_count *= 2;
  order.arcs[0].arc *= 2;
  const auto early = read_news(t.a().db(), order);
  REQUIRE(early.has_error());
  CHECK(early.error().code == ErrorCode::busy);
  REQUIRE(t.a().run(t.a().home().upkeep().finish_halving(t.a().lane())));
  CHECK(news_of(t.a(), order).keys.size() == 5);
}

}  // namespace change_log_test
