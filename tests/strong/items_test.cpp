// Conditions and updates of DynamoDB items on a shard's leader, and the limits of their buckets.
#include "dynamodb/encoding.hpp"
#include "tests/dynamodb/literals.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::strong::items_test {
namespace {

using namespace fake;
using namespace std::chrono_literals;
using dynamodb::literals::expression;
using Returns = Operation::Returns;

struct ItemBucket : FakeBucket {
  explicit ItemBucket(bool watch = false) : FakeBucket(2, watch) {
    properties.type = cluster::BucketType::dynamodb;
    properties.value_max = limits_of(properties).value_size;
  }

  OperationResult apply(const Operation& operation) {
    return got<TxnResult>(start(txn_of({operation}))).results.at(0);
  }
};

/// The constant :0 is 1.
Operation update_op(const std::string& key, const char* text, Returns returns = Returns::nothing) {
  const dynamodb::Item id = dynamodb::literals::item_of(R"({"id":"a"})");
  return {
      .kind = Operation::Kind::update,
      .key = key,
      .value = SharedBytes(dynamodb::encode_update(*expression("Update", text, "1")->update, id)),
      .returns = returns};
}

TEST_CASE("a write of an item returns only what was asked for") {
  ItemBucket bucket;
  const auto add = [&bucket](Returns returns) {
    return bytes_of(bucket.apply(update_op("k", "ADD n :0", returns)));
  };
  CHECK(add(Returns::updated_old).empty());
  CHECK(add(Returns::all_old) == R"({"id":"a","n":1})");
  CHECK(add(Returns::updated_old) == R"({"n":2})");
  CHECK(add(Returns::all_new) == R"({"id":"a","n":4})");
  CHECK(add(Returns::updated_new) == R"({"n":5})");
  CHECK(add(Returns::nothing).empty());
  Operation put = put_op("k", R"({"id":"a"})"), remove = remove_op("k");
  put.returns = Returns::sizes;
  const OperationResult replaced = bucket.apply(put);
  CHECK(replaced.size_before == 6);
  CHECK(replaced.size_after == 3);
  remove.returns = Returns::all_old;
  CHECK(bytes_of(bucket.apply(remove)) == R"({"id":"a"})");
  CHECK(bucket.read("k") == "absent");
}

TEST_CASE("a failed condition or an invalid update leaves every item of its transaction alone") {
  ItemBucket bucket;
  const std::string a = bucket.key_in(0), b = bucket.key_in(1);
  Txn txn = txn_of({update_op(a, "ADD n :0"), update_op(b, "SET n = x + :0")});
  txn.compare.push_back({.key = b,
                         .target = Compare::Target::condition,
                         .value = SharedBytes(dynamodb::encode_condition(
                             *expression("Condition", "n = :0", "1")->condition))});
  CHECK(!got<TxnResult>(bucket.start(txn)).succeeded);
  bucket.apply(update_op(b, "ADD n :0"));
  const auto failure = got<Failure>(bucket.start(txn));
  CHECK(failure.code == FailureCode::invalid_item);
  CHECK(failure.operation == 1);
  CHECK(failure.detail.starts_with("The provided expression"));
  CHECK(bucket.read(a) == "absent");
}

TEST_CASE("the receipt of an item's update lasts for 15 minutes") {
  ItemBucket bucket;
  Txn txn = txn_of({update_op("k", "ADD n :0", Returns::updated_new)});
  txn.idempotency_key = "once";
  const auto send_after = [&](Duration time) {
    bucket.skip(time);
    bucket.advance(5s);
    return bytes_of(got<TxnResult>(bucket.start(txn)).results.at(0));
  };
  CHECK(send_after(0s) == R"({"n":1})");
  CHECK(send_after(14min) == R"({"n":1})");
  CHECK(send_after(2min) == R"({"n":2})");
}

TEST_CASE("a bucket of tables has larger transactions, which still fit a log entry") {
  ItemBucket bucket(true);
  const std::string value(std::size_t{3} << 20, 'x');
  const Operation a = put_op(bucket.key_in(0), value), b = put_op(bucket.key_in(0, 1), value);
  CHECK(state_of(FakeBucket(2).start(txn_of({a}))) == "value_too_large");
  CHECK(state_of(bucket.start(txn_of({a}))) == "ok");
  CHECK(state_of(bucket.start(txn_of({a, b}))) == "ok");
  CHECK(bucket.count(0, RowKind::events) == 2);
  CHECK(bucket.count(0, RowKind::new_value) == 3);
  CHECK(state_of(bucket.start(txn_of({get_op(a.key), get_op(b.key), get_op(bucket.key_in(1))}))) ==
        "ok");
  CHECK(state_of(bucket.start(txn_of({get_op(a.key), get_op(b.key), a, b}))) == "txn_too_large");
  CHECK(state_of(bucket.start(txn_of({a, b, put_op("c", value)}))) == "txn_too_large");
}

/// Stores a large item under `key`, and returns many conditions that it passes.
Compare costly_compare(ItemBucket& bucket, const std::string& key) {
  bucket.apply(put_op(key, R"({"id":"a","s":")" + std::string(100'000, 'x') + "\"}"));
  std::string text = "s <> :0";
  for (int i = 1; i < 50; ++i) text += " AND s <> :0";
  return {.key = key,
          .target = Compare::Target::condition,
          .value = SharedBytes(
              dynamodb::encode_condition(*expression("Condition", text, "1")->condition))};
}

TEST_CASE("costly conditions are served in transactions that read and that write") {
  ItemBucket bucket;
  Txn txn{.compare = {costly_compare(bucket, bucket.key_in(0)),
                      costly_compare(bucket, bucket.key_in(1))}};
  txn.compare[1].op = Compare::Op::not_equal;
  for (const bool writes : {false, true}) {
    if (writes) txn.otherwise = {remove_op(bucket.key_in(1))};
    const TxnResult result = got<TxnResult>(bucket.start(txn));
    CHECK((result.compared.at(0) && !result.compared.at(1)));
  }
  CHECK(bucket.read(bucket.key_in(1)) == "absent");
}

TEST_CASE("costly conditions leave the loop, and apply nothing after the timeout") {
  bool timed_out = false;
  for (int steps = 1; steps < 10 && !timed_out; ++steps) {
    ItemBucket bucket;
    Txn txn = txn_of({remove_op("k")});
    txn.compare = {costly_compare(bucket, "k")};
    const Awaited awaited = bucket.post(txn);
    for (int i = 0; i < steps; ++i) bucket.step();
    bucket.skip(10s);
    bucket.settle();
    timed_out = state_of(awaited) == "overloaded";
    if (timed_out) CHECK(bucket.apply(remove_op("k")).existed);
  }
  CHECK(timed_out);
}

TEST_CASE("readers of large values wait for memory, and those of small ones do not") {
  ItemBucket bucket;
  const std::string large = bucket.key_in(0), small = bucket.key_in(0, 1);
  bucket.apply(put_op(large, std::string(strong_value_size_max, 'x')));
  bucket.apply(put_op(small, "x"));
  const auto hold = [&](const std::string& key, std::uint32_t no_wait_bytes = 0) {
    return bucket.start(0, HoldCall{.reads = {.keys = {{.key = key, .with_value = true}}},
                                    .lifetime_ms = 60'000,
                                    .no_wait_bytes = no_wait_bytes});
  };
  UniqueId last;
  for (int i = 0; i < 8; ++i) last = got<Held>(hold(large)).hold;
  const Awaited first = hold(large), second = hold(large);
  CHECK(state_of(first) == "waiting");
  CHECK(got<Verdict>(hold(large, 16 << 20)).aborted);
  CHECK(got<Held>(hold(small)).read.keys.at(0).row.value.view() == "x");

  bucket.start(0, ReleaseCall{last});
  CHECK(got<Held>(first).read.keys.at(0).row.value.size() == strong_value_size_max);
  CHECK(state_of(second) == "waiting");
  bucket.advance(10s);
  CHECK(state_of(second) == "overloaded");
}

TEST_CASE("the pending writes of a loop's shards share a budget, and each shard keeps a part") {
  ItemBucket bucket;
  bucket.around.budget->capacity = 1'000'000;
  const auto put = [&bucket](unsigned shard, std::size_t size) {
    return state_of(bucket.start(txn_of({put_op(bucket.key_in(shard), std::string(size, 'x'))})));
  };
  bucket.faults(0).commits = false;
  CHECK(put(0, 600'000) == "waiting");
  CHECK(put(0, 1) == "overloaded");
  CHECK(put(1, 600'000) == "overloaded");
  CHECK(put(1, 1000) == "ok");
  CHECK(bucket.read(bucket.key_in(0, 1)) == "absent");

  SECTION("the shard catches up") {}
  SECTION("its term ends") { bucket.change_leader(0); }
  bucket.faults(0).commits = true;
  bucket.settle();
  CHECK(put(1, 600'000) == "ok");
  CHECK(bucket.around.budget->used == 0);
}

TEST_CASE("the values that writing transactions read and return count toward the budget") {
  for (const unsigned read_shard : {0U, 1U}) {
    for (const unsigned written_shard : {0U, 1U}) {
      ItemBucket bucket;
      for (unsigned i = 0; i < 3; ++i)
        bucket.apply(put_op(bucket.key_in(read_shard, i), std::string(600'000, 'x')));
      bucket.around.budget->capacity = 1'000'000;
      const auto run = [&](unsigned i) {
        return bucket.start(txn_of({get_op(bucket.key_in(read_shard, i)),
                                    put_op(bucket.key_in(written_shard, 3 + i), "x")}));
      };
      bucket.faults(0).commits = bucket.faults(1).commits = false;
      const Awaited first = run(0);
      run(1);
      CHECK(state_of(run(2)) == "overloaded");

      bucket.faults(0).commits = bucket.faults(1).commits = true;
      bucket.settle();
      CHECK(state_of(first) == "ok");
      CHECK(bucket.read(bucket.key_in(written_shard, 5)) == "absent");
      CHECK(state_of(run(2)) == "ok");
      CHECK(bucket.quiescent());
      CHECK(bucket.around.budget->used == 0);
    }
  }
}

}  // namespace
}  // namespace ouro::strong::items_test
