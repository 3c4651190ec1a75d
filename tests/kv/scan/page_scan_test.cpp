#include "kv/scan/page_scan.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/range_bisection.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/step_timers.hpp"

namespace page_scan_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

constexpr std::uint32_t arc_count = 4;

PageOrder order_of(std::uint32_t keys) {
  PageOrder order;
  order.arc_count = arc_count;
  order.n = arc1.n;
  order.bucket = "bucket";
  order.generation = 1;
  order.arcs = {arc1.arc};
  order.keys = keys;
  return order;
}

std::vector<std::string> keys_of(const ArcPage& page) {
  std::vector<std::string> keys;
  for (const PageKey& key : page.keys) keys.push_back(key.data_key);
  return keys;
}

std::vector<std::string> numbered(unsigned from, unsigned to) {
  std::vector<std::string> keys;
  for (unsigned number = from; number < to; ++number) keys.push_back(key_of(number));
  return keys;
}

Page read(engine::Db& db, const PageOrder& order, const PageLimits& limits = {}) {
  Result<Page> page = read_page(db, order, limits, always_pausing).finish();
  REQUIRE(page.has_value());
  return std::move(*page);
}

}  // namespace

TEST_CASE("a page has the keys in order, and says where the next begins") {
  Transfer t;
  fill(t.a());
  PageOrder order = order_of(20);
  const Page first = read(t.a().db(), order);
  CHECK(keys_of(first.arcs.at(0)) == numbered(0, 20));
  CHECK(first.arcs[0].end == key_of(20));
  CHECK(first.arcs[0].seen == t.a().clock());
  order.start = first.arcs[0].end;
  const Page second = read(t.a().db(), order);
  CHECK(keys_of(second.arcs.at(0)) == numbered(20, few));
  CHECK(second.arcs[0].end.empty());
}

TEST_CASE("a page has only what was asked for") {
  Transfer t;
  fill(t.a());
  PageOrder order = order_of(100);
  order.filter.prefix = "k000001";
  CHECK(keys_of(read(t.a().db(), order).arcs.at(0)) == numbered(10, 20));
  order.filter = {"", "k0000005", "k0000008"};
  CHECK(keys_of(read(t.a().db(), order).arcs.at(0)) == numbered(5, 8));
  order = order_of(100);
  order.bucket = "bucke";
  CHECK(keys_of(read(t.a().db(), order).arcs.at(0)).empty());
  order = order_of(100);
  order.generation = 2;
  CHECK(keys_of(read(t.a().db(), order).arcs.at(0)).empty());
}

TEST_CASE("values come where they are wanted, their sizes always") {
  Transfer t;
  t.a().put(1, "bytes");
  PageOrder order = order_of(10);
  const PageValue without = read(t.a().db(), order).arcs.at(0).keys.at(0).live.at(0);
  CHECK(without.size == 5);
  CHECK(without.value.empty());
  order.values = true;
  CHECK(read(t.a().db(), order).arcs.at(0).keys.at(0).live.at(0).value.view() == "bytes");
}

TEST_CASE("a page that visits too much ends early, but not where it began") {
  Transfer t;
  fill(t.a());
  PageOrder order = order_of(100);
  order.filter.prefix = "nothing";
  std::string before;
  int pages = 0;
  for (; pages == 0 || !order.start.empty(); ++pages) {
    const Page page = read(t.a().db(), order, {.bytes = 1 << 20, .visited_bytes = 50});
    CHECK(page.arcs.at(0).keys.empty());
    order.start = page.arcs[0].end;
    if (order.start.empty()) break;
    REQUIRE(order.start > before);
    before = order.start;
  }
  CHECK(pages > 5);
}

TEST_CASE("the last keys are found wherever they lie") {
  Transfer t;
  fill(t.a(), 500);
  for (const unsigned end : {1u, 7u, 100u, 499u, 500u}) {
    for (const std::uint32_t count : {1u, 3u, 50u}) {
      CAPTURE(end, count);
      PageOrder order = order_of(count);
      order.backwards = true;
      order.end = key_of(end);
      const Page page = read(t.a().db(), order);
      const unsigned from = end > count ? end - count : 0;
      CHECK(keys_of(page.arcs.at(0)) == numbered(from, end));
      CHECK(page.arcs[0].end == (from == 0 ? std::string() : key_of(from)));
    }
  }
}

TEST_CASE("a middle lies between, as long as there is room") {
  CHECK(middle("a", "c") == "b");
  CHECK(middle("", "") == "\x80");
  for (const auto& [low, high] : std::vector<std::pair<std::string, std::string>>{
           {"a", "b"}, {"", "a"}, {"a", ""}, {"abc", "abd"}, {"a\xff", "b"}, {"\xff\xff", ""}}) {
    const std::string half = middle(low, high);
    CHECK(half > low);
    CHECK((high.empty() || half < high));
  }
  CHECK(middle("a", std::string("a\0", 2)) <= "a");
}

TEST_CASE("of named keys those are told that there are") {
  Transfer t;
  fill(t.a());
  t.a().remove(3);
  const LookOrder order{
      0, arc_count, arc1.n, arc1.arc, {key_of(2), key_of(3), key_of(4), key_of(99)}};
  const Result<Page> page = look_at(t.a().db(), order, ReadMode::blocking);
  REQUIRE(page.has_value());
  CHECK(keys_of(page->arcs.at(0)) == std::vector{key_of(2), key_of(4)});
  CHECK(page->arcs[0].seen == t.a().clock());
}

}  // namespace page_scan_test
