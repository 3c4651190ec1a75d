// Restore locks at the leaders of shards.
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::strong::restore_gate_test {

using namespace fake;

TEST_CASE("a leader takes a client's write only without a lock, and a restore's only with one",
          "[restore_gate]") {
  FakeBucket bucket(1);
  const TxnCall restoring{.txn = txn_of({put_op("a/1", "saved")}), .under_lock = true};
  bucket.around.restore_locks = {{1, "a/"}};
  CHECK(state_of(bucket.start(txn_of({put_op("a/1", "v")}))) == "restoring");
  CHECK(state_of(bucket.start(txn_of({put_op("b/1", "v")}))) == "ok");
  CHECK(state_of(bucket.start(0, restoring)) == "ok");
  bucket.around.restore_locks = {{1, ""}};
  CHECK(state_of(bucket.start(0, GrantCall{10})) == "restoring");
  bucket.around.restore_locks.clear();
  CHECK(state_of(bucket.start(0, restoring)) == "restoring");
}

TEST_CASE("a leader lets only a restore scan locked keys", "[restore_gate]") {
  FakeBucket bucket(1);
  bucket.around.restore_locks = {{1, "a/"}};
  PageCall page{.items_max = 9, .bytes_max = 999};
  CutCall cut{.shards = {0}};
  CHECK(state_of(bucket.start(0, page)) == "restoring");
  CHECK(state_of(bucket.start(0, cut)) == "restoring");
  CHECK(state_of(bucket.start(0, PageCall{{"b", "c"}, 9, 999})) == "ok");
  page.ignores_locks = cut.ignores_locks = true;
  CHECK(state_of(bucket.start(0, page)) == "ok");
  CHECK(state_of(bucket.start(0, cut)) == "ok");
}

TEST_CASE("a transaction that is not decided when its keys are locked has no effect",
          "[restore_gate]") {
  FakeBucket bucket(2);
  std::string other = "b";
  while (bucket.layout().shard_of(other) == bucket.layout().shard_of("a")) other += 'x';
  const Awaited write = bucket.post(txn_of({put_op("a", "v"), put_op(other, "v")}));
  while (bucket.leader(1).machine()->prepared() == 0) REQUIRE(bucket.step());
  bucket.around.restore_locks = {{1, ""}};
  bucket.settle();
  CHECK(state_of(write) == "restoring");
  bucket.around.restore_locks.clear();
  CHECK(bucket.read(other) == "absent");
}

}  // namespace ouro::strong::restore_gate_test
