#include "kv/scan/list_items.hpp"

#include "kv/model/storage_key.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace list_items_test {

using namespace ouro;
using namespace ouro::kv;
using cluster::Conflicts;

namespace {

PageValue written_at(Dot dot, std::uint64_t time, std::uint64_t expires = 0) {
  return {dot, {time << 10}, expires, 5, "text/plain", {}};
}

MergedKey key_with(std::vector<PageValue> live) {
  return {data_key({1, "users", 1, "ann"}), std::move(live), {}};
}

}  // namespace

TEST_CASE("a listed key shows its newest value and how many there are") {
  const MergedKey key = key_with({written_at(dot(n0, 1), 20), written_at(dot(n1, 1), 10)});
  const auto item = list_item(key, Conflicts::siblings, 100);
  REQUIRE(item.has_value());
  CHECK(item->listed.key == "ann");
  CHECK(item->listed.siblings == 2);
  CHECK(item->listed.size == 5);
  CHECK(item->listed.newest.etag == to_string(dot(n0, 1)));
  CHECK(item->listed.newest.modified == 20);
  CHECK(list_item(key, Conflicts::lww, 100)->listed.siblings == 1);
}

TEST_CASE("deleted and expired keys are not listed") {
  CHECK_FALSE(list_item(key_with({}), Conflicts::siblings, 100).has_value());
  const MergedKey expires = key_with({written_at(dot(n0, 1), 20, 50)});
  CHECK(list_item(expires, Conflicts::siblings, 49).has_value());
  CHECK_FALSE(list_item(expires, Conflicts::siblings, 50).has_value());
}

TEST_CASE("where the last writer wins its value hides the others, also once it has expired") {
  const MergedKey key = key_with({written_at(dot(n0, 1), 20, 50), written_at(dot(n1, 1), 10)});
  CHECK(list_item(key, Conflicts::lww, 49)->listed.newest.etag == to_string(dot(n0, 1)));
  CHECK_FALSE(list_item(key, Conflicts::lww, 50).has_value());
  CHECK(list_item(key, Conflicts::siblings, 50)->listed.newest.etag == to_string(dot(n1, 1)));
}

TEST_CASE("a large bucket is recognised after a few arcs") {
  CHECK_FALSE(too_many_to_sort(sorted_keys_max, 256, 256));
  CHECK(too_many_to_sort(sorted_keys_max + 1, 256, 256));
  CHECK(too_many_to_sort(1000, 8, 256));
  CHECK_FALSE(too_many_to_sort(1000, 7, 256));
  CHECK_FALSE(too_many_to_sort(100, 8, 256));
}

}  // namespace list_items_test
