#include "engine/memtable/page_pool.hpp"

#include "engine/memtable/arena.hpp"
#include "tests/support/catch.hpp"

#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace ouro::engine::page_pool_test {
namespace {

constexpr std::size_t page = Pages::huge_page_bytes;
constexpr std::size_t memtable_bytes = 16 * page;

TEST_CASE("pages are made ready once a writer found none") {
  int asked = 0;
  PagePool pool(memtable_bytes, [&] { ++asked; });
  pool.fill();
  const Pages first = pool.take();
  CHECK(first.size() == page);
  CHECK(asked == 1);
  const Pages second = pool.take();
  CHECK(asked == 1);  // the first request was not served yet
  pool.fill();
  const Pages third = pool.take();
  CHECK(asked == 2);
}

TEST_CASE("a memtable gets the pages that an earlier one left") {
  const auto pool = std::make_shared<PagePool>(memtable_bytes, [] {});
  std::set<const char*> left;
  {
    Arena arena(memtable_bytes, pool);
    while (arena.size() < 4 * page) left.insert(arena.allocate(page / 64));
  }
  const Pages next = pool->take();
  CHECK(left.contains(next.data()));
}

TEST_CASE("no more than a quarter of a memtable is kept ready") {
  PagePool pool(memtable_bytes, [] {});
  CHECK(pool.bytes_max() == memtable_bytes / 4);
  std::vector<Pages> taken;
  for (int i = 0; i < 100; ++i) taken.push_back(pool.take());
  std::set<const char*> given;
  for (Pages& pages : taken) {
    given.insert(pages.data());
    pool.give(std::move(pages));
  }
  std::size_t kept = 0;
  taken.clear();
  for (std::size_t i = 0; i <= memtable_bytes / page; ++i) {
    taken.push_back(pool.take());
    kept += given.contains(taken.back().data()) ? 1 : 0;
  }
  CHECK(kept >= pool.bytes_max() / page);
}

}  // namespace
}  // namespace ouro::engine::page_pool_test
