// Conditions, operations and limits of transactions.
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <limits>

namespace ouro::strong::evaluate_test {

using namespace fake;
using Is = Compare::Op;
using On = Compare::Target;

Operation append_op(std::string key, std::string value) {
  return {Operation::Kind::append, std::move(key), SharedBytes(std::move(value))};
}

std::string checked(const Txn& txn) {
  const std::optional<Failure> failure = check_txn(txn);
  return failure ? std::string(name(failure->code)) : "ok";
}

TEST_CASE("operations see the earlier ones of their transaction") {
  FakeBucket bucket(4);
  const TxnResult result = got<TxnResult>(
      bucket.start(txn_of({get_op("a"), append_op("a", "1"), append_op("a", "2"), add_op("a", -20),
                           get_op("a"), put_op("b", "x"), remove_op("b"), remove_op("b")})));
  std::string existed;
  for (const OperationResult& each : result.results) existed += each.existed ? '1' : '0';
  CHECK(existed == "00111010");
  CHECK(bytes_of(result.results.at(4)) == "-8");
  CHECK(bucket.read("a") == "-8");
  CHECK(bucket.read("b") == "absent");
}

TEST_CASE("every compare is reported, and one that fails selects the other branch", "[S-58]") {
  FakeBucket bucket(4);
  const Revision etag =
      got<TxnResult>(bucket.start(txn_of({put_op("n", "5")}))).results.at(0).value.etag;
  Txn txn = txn_of({put_op("x", "1"), put_op("y", "1"), put_op("z", "1")});
  txn.otherwise = {get_op("n")};
  txn.compare = {{.key = "n", .target = On::etag, .etag = etag},
                 {.key = "n", .target = On::value, .value = SharedBytes(std::string("5"))},
                 {.key = "n", .target = On::number, .op = Is::greater_equal, .number = 5},
                 {.key = "n", .target = On::number, .op = Is::less, .number = 5},
                 {.key = "absent", .target = On::etag},
                 {.key = "absent", .target = On::value},
                 {.key = "absent", .target = On::value, .op = Is::not_equal},
                 {.key = "absent", .target = On::number},
                 {.key = "absent", .exists = false}};
  const TxnResult result = got<TxnResult>(bucket.start(txn));
  CHECK(!result.succeeded);
  std::string compared;
  for (const bool passed : result.compared) compared += passed ? '1' : '0';
  CHECK(compared == "111000111");
  CHECK(bytes_of(result.results.at(0)) == "5");
  for (const Operation& operation : txn.then) CHECK(bucket.read(operation.key) == "absent");
}

TEST_CASE("If-Match and If-None-Match compare the current ETag") {
  FakeBucket bucket(1);
  const auto put_if = [&](std::optional<EtagList> match, std::optional<EtagList> none_match) {
    Txn txn = txn_of({put_op("a", "1")});
    txn.if_match = std::move(match);
    txn.if_none_match = std::move(none_match);
    return bucket.start(txn);
  };
  CHECK(state_of(put_if(EtagList{true}, {})) == "precondition_failed");
  CHECK(state_of(put_if(EtagList{false, {0}}, {})) == "precondition_failed");
  const Revision etag = got<TxnResult>(put_if({}, EtagList{true})).results.at(0).value.etag;
  CHECK(state_of(put_if({}, EtagList{false, {etag}})) == "precondition_failed");
  CHECK(state_of(put_if(EtagList{}, {})) == "precondition_failed");
  CHECK(state_of(put_if(EtagList{false, {7, etag}}, {})) == "ok");
  CHECK(state_of(put_if(EtagList{false, {etag}}, {})) == "precondition_failed");
}

TEST_CASE("a number or size error applies nothing") {
  FakeBucket bucket(2);
  const auto after_put = [&](Operation operation) {
    return state_of(bucket.start(txn_of({put_op("witness", "1"), std::move(operation)})));
  };
  for (const char* text : {"", " 1", "+1", "1.0", "0x1", "9223372036854775808"}) {
    bucket.start(txn_of({put_op("n", text)}));
    CHECK(after_put(add_op("n", 1)) == "not_a_number");
  }
  bucket.start(txn_of({put_op("n", "-1")}));
  CHECK(after_put(add_op("n", std::numeric_limits<std::int64_t>::min())) == "overflow");
  bucket.properties.value_max = 3;
  CHECK(after_put(append_op("n", "23")) == "value_too_large");
  CHECK(bucket.read("witness") == "absent");
  CHECK(bucket.read("n") == "-1");
}

TEST_CASE("a transaction reads, returns and writes at most 2 MiB") {
  FakeBucket bucket(2);
  const std::string large(strong_value_size_max, 'v');
  const auto run = [&](std::vector<Operation> operations) {
    return state_of(bucket.start(txn_of(std::move(operations))));
  };
  CHECK(run({put_op("a", large), put_op("b", large), put_op("c", "1")}) == "txn_too_large");
  for (const char* key : {"a", "b", "c"}) CHECK(run({put_op(key, large)}) == "ok");
  CHECK(run({get_op("a"), get_op("b")}) == "ok");
  CHECK(run({get_op("a"), get_op("b"), get_op("c")}) == "txn_too_large");
  CHECK(run({get_op("a"), get_op("a"), get_op("a")}) == "txn_too_large");
  CHECK(run({remove_op("a"), remove_op("b"), remove_op("c")}) == "ok");
}

TEST_CASE("malformed transactions are refused before they are sent") {
  CHECK(checked({}) == "invalid_argument");
  CHECK(checked(txn_of({get_op("")})) == "invalid_argument");
  CHECK(checked(txn_of({get_op(std::string(4096, 'k'))})) == "ok");
  CHECK(checked(txn_of({get_op(std::string(4097, 'k'))})) == "invalid_argument");
  CHECK(checked(txn_of(std::vector<Operation>(128, get_op("a")))) == "ok");
  CHECK(checked(txn_of(std::vector<Operation>(129, get_op("a")))) == "txn_too_large");
  CHECK(checked(txn_of({put_op("a", std::string(strong_value_size_max + 1, 'v'))})) ==
        "value_too_large");
  CHECK(checked({.compare = {{.key = "a", .target = On::value, .op = Is::less}}}) ==
        "invalid_argument");
  CHECK(checked({.fence = Fence{"a b", 1}, .then = {get_op("a")}}) == "invalid_argument");
  CHECK(checked({.if_match = EtagList{true}, .otherwise = {get_op("a")}}) == "invalid_argument");
}

TEST_CASE("a placement delimiter keeps related keys in one shard") {
  const KeyLayout layout{"b", "/", 7, 64};
  const Txn txn = txn_of({put_op("user/a", "1"), get_op("user/b"), get_op("user/a")});
  const TxnPlan plan = plan_txn(txn, layout);
  REQUIRE(plan.shards.size() == 1);
  CHECK(plan.shards[0].shard == home_of(txn, layout));
  REQUIRE(plan.shards[0].reads.keys.size() == 2);
  CHECK((plan.shards[0].reads.keys[0].exclusive && plan.shards[0].reads.keys[0].with_value));
  CHECK(layout.shards_of("user/") == std::vector<std::uint32_t>{plan.shards[0].shard});
  CHECK(layout.shards_of("user").size() == 64);
}

}  // namespace ouro::strong::evaluate_test
