// Transactions over ranges of keys.
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::ranges_test {

using namespace fake;
using namespace std::chrono_literals;
using On = Compare::Target;

Operation get_all(TxnRange range) { return {.kind = Operation::Kind::get, .range = range}; }
Operation remove_all(TxnRange range) { return {.kind = Operation::Kind::remove, .range = range}; }

std::string contents(const OperationResult& result) {
  std::string text;
  for (const Listed& item : result.range.value().items)
    text.append(item.key).append("=").append(item.value.bytes.view()).append(" ");
  return text;
}

void fill(FakeBucket& bucket, std::size_t count) {
  for (std::size_t first = 0; first < count; first += txn_items_max) {
    Txn txn;
    for (std::size_t i = first; i < std::min(count, first + txn_items_max); ++i)
      txn.then.push_back(put_op("p/" + std::to_string(i), "v"));
    REQUIRE(state_of(bucket.start(txn)) == "ok");
  }
}

TEST_CASE("operations on ranges are in key order and see the operations before them") {
  for (const unsigned shards : {1, 4}) {
    FakeBucket bucket(shards);
    bucket.start(
        txn_of({put_op("a", "0"), put_op("p/1", "1"), put_op("p/3", "3"), put_op("q", "4")}));
    Operation names = get_all({"", "p/2", "q"});
    names.keys_only = true;
    const TxnResult result = got<TxnResult>(
        bucket.start(txn_of({get_all({"p/"}), put_op("p/2", "2"), remove_op("p/1"), names,
                             remove_all({"p/"}), put_op("p/4", "5"), get_all({})})));
    CHECK(contents(result.results.at(0)) == "p/1=1 p/3=3 ");
    CHECK(contents(result.results.at(3)) == "p/2= p/3= ");
    CHECK(result.results.at(4).range.value().count == 2);
    CHECK(contents(result.results.at(6)) == "a=0 p/4=5 q=4 ");
    const TxnResult after = got<TxnResult>(bucket.start(txn_of({get_all({})})));
    CHECK(contents(after.results.at(0)) == "a=0 p/4=5 q=4 ");
    CHECK(after.results[0].range->etag == result.results[6].range->etag);
  }
}

TEST_CASE("the ETag of a range changes with every insert, update and delete in it") {
  FakeBucket bucket(4);
  fill(bucket, 3);
  const std::vector<Operation> writes{put_op("p/new", "v"), put_op("p/1", "v"), remove_op("p/2"),
                                      put_op("outside", "v")};
  for (const Operation& write : writes) {
    const RangeResult read =
        got<TxnResult>(bucket.start(txn_of({get_all({"p/"})}))).results.at(0).range.value();
    bucket.start(txn_of({write}));
    Txn txn;
    txn.compare = {
        {.target = On::etag, .etag = read.etag, .range = TxnRange{"p/"}},
        {.target = On::count, .op = Compare::Op::greater, .number = 2, .range = TxnRange{"p/"}},
        {.exists = false, .range = TxnRange{"none/"}}};
    const std::vector<bool> expected{write.key == "outside", true, true};
    CHECK(got<TxnResult>(bucket.start(txn)).compared == expected);
  }
}

TEST_CASE("a range admits no phantom, also after its shard has changed its leader") {
  FakeBucket bucket(4);
  const auto put_if_empty = [](const std::string& key) {
    Txn txn = txn_of({put_op(key, "only")});
    txn.compare = {{.target = On::count, .range = TxnRange()}};
    return txn;
  };
  bucket.delays = requests_to<PrepareCall>(2);
  const Awaited first = bucket.start(put_if_empty(bucket.key_in(2)));
  bucket.change_leader(1);
  const Awaited insert = bucket.start(txn_of({put_op(bucket.key_in(1), "phantom")}));
  const Awaited second = bucket.start(put_if_empty(bucket.key_in(0)));
  CHECK(state_of(insert) == "waiting");
  CHECK(bucket.read(bucket.key_in(1, 1)) == "absent");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(got<TxnResult>(first).succeeded);
  CHECK(!got<TxnResult>(second).succeeded);
  CHECK(state_of(insert) == "ok");
}

TEST_CASE("a range that is being deleted shows none of its keys once the client has its response") {
  FakeBucket bucket(2);
  bucket.start(txn_of({put_op(bucket.key_in(1), "v")}));
  bucket.delays = requests_to<ResolveCall>(1);
  Txn txn = txn_of({remove_all({})});
  txn.idempotency_key = "once";
  REQUIRE(state_of(bucket.start(txn)) == "ok");
  const Awaited read = bucket.start(txn_of({get_op(bucket.key_in(1))}));
  CHECK(state_of(read) == "waiting");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(!got<TxnResult>(read).results.at(0).existed);
  bucket.start(txn_of({put_op(bucket.key_in(1), "again")}));
  CHECK(got<TxnResult>(bucket.start(txn)).results.at(0).range.value().count == 1);
  CHECK(bucket.read(bucket.key_in(1)) == "again");
}

TEST_CASE("ranges with too many keys fail the transaction, and nothing is deleted") {
  FakeBucket bucket(2);
  fill(bucket, txn_range_keys_max + 1);
  CHECK(state_of(bucket.start(txn_of({remove_all({"p/"})}))) == "txn_too_large");
  CHECK(state_of(bucket.start(txn_of({get_all({"p/"})}))) == "txn_too_large");
  CHECK(state_of(bucket.start(txn_of({remove_op("p/0")}))) == "ok");
  const TxnResult result = got<TxnResult>(bucket.start(txn_of({remove_all({"p/"})})));
  CHECK(result.results.at(0).range.value().count == txn_range_keys_max);
  CHECK(bucket.count(0, RowKind::key) + bucket.count(1, RowKind::key) == 0);
  CHECK(bucket.quiescent());
}

Compare any_in(std::string prefix) { return {.range = TxnRange{std::move(prefix)}}; }

TEST_CASE("whether a range has a key is known for any size", "[existence]") {
  for (const unsigned shards : {1, 4}) {
    CAPTURE(shards);
    FakeBucket bucket(shards);
    fill(bucket, txn_range_keys_max + 1);
    bucket.start(txn_of({put_op("q/1", "1"), put_op("q/2", "2")}));
    Txn reading{.compare = {any_in("p/"), any_in("none/"), any_in("q/")},
                .otherwise = {get_all({"q/"})}};
    const TxnResult result = got<TxnResult>(bucket.start(reading));
    CHECK(result.compared == std::vector<bool>{true, false, true});
    CHECK(contents(result.results.at(0)) == "q/1=1 q/2=2 ");
    const Txn writing{.compare = {any_in("p/")}, .then = {put_op("seen", "yes")}};
    CHECK(got<TxnResult>(bucket.start(writing)).succeeded);
    CHECK(bucket.read("seen") == "yes");
    reading.otherwise = {remove_all({"p/"})};
    CHECK(state_of(bucket.start(reading)) == "txn_too_large");
    CHECK(bucket.quiescent());
  }
}

TEST_CASE("a range is rejected where it has no meaning") {
  Txn txn = txn_of({get_all({})});
  CHECK(!check_txn(txn));
  SECTION("on a put") { txn.then[0].kind = Operation::Kind::put; }
  SECTION("beside a key") { txn.then[0].key = "key"; }
  SECTION("with a precondition") { txn.if_match = EtagList{true}; }
  SECTION("in a compare of values") { txn.compare = {{.target = On::value, .range = TxnRange()}}; }
  SECTION("a count without one") { txn.compare = {{.key = "key", .target = On::count}}; }
  SECTION("too many") { txn.then.resize(txn_ranges_max + 1, txn.then[0]); }
  CHECK(check_txn(txn).has_value());
}

}  // namespace ouro::strong::ranges_test
