// Index rows, builds, drops and queries (rules I1 to I4).
#include "tests/strong/indexed_bucket.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::strong::indexes_test {

using namespace fake;
using namespace std::chrono_literals;
using namespace std::string_literals;
using State = IndexProgress::State;

std::string with_n(int n) { return "{\"n\":" + std::to_string(n) + "}"; }

std::string with_numbers(int first, int count) {
  std::string text = "{\"n\":[";
  for (int n = first; n < first + count; ++n) text += std::to_string(n) + ",";
  text.back() = ']';
  return text + "}";
}

/// Is acknowledged, while shard 1 has only prepared it.
void leave_prepared(IndexedBucket& bucket) {
  bucket.delays = requests_to<ResolveCall>(1);
  REQUIRE(bucket.write(txn_of(
              {put_op(bucket.key_in(0), with_n(1)), put_op(bucket.key_in(1), with_n(2))})) == "ok");
}

TEST_CASE("a query lists the matches of all shards in index order, each once") {
  IndexedBucket bucket(4);
  bucket.put("a", with_n(5));
  bucket.put("b", R"({"n":[1,7,9]})");
  bucket.put("text", "no JSON");
  bucket.build({.fields = {"n"}});
  bucket.put("c", R"({"n":3,"x":true})");
  bucket.put("d", with_n(8));
  bucket.put("e", "{}");
  CHECK(bucket.query("{}") == "e b c a d ");
  CHECK(bucket.query("{}", true) == "b d a c e ");
  CHECK(bucket.query(R"({"n":{"gt":3}})") == "a b d ");
  CHECK(bucket.query(R"({"n":{"in":[9,3,5]}})", true) == "b a c ");
  CHECK(bucket.query(R"({"x":{"exists":true}})") == "c ");
  bucket.put("b", R"({"n":[7,9]})");
  CHECK(bucket.query("{}") == "e c a b d ");
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("keys with equal values are in key order, whatever their bytes") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  std::string forwards, backwards;
  for (const std::string& key : {"k"s, "k\0"s, "k\0\0"s, "k\0\xff"s, "k\1"s, "kk"s, "k\xff"s}) {
    bucket.put(key, with_n(1));
    forwards += key + " ";
    backwards.insert(0, key + " ");
  }
  CHECK(bucket.list(bucket.range_of_query(""), false, 1) == forwards);
  CHECK(bucket.list(bucket.range_of_query(""), true, 1) == backwards);
}

TEST_CASE("an index has only the keys with its prefix, by partition") {
  IndexedBucket bucket(2);
  for (const char* key : {"t/x:1", "u/x:1", "u/y:1", "v/x:1"}) bucket.put(key, with_n(2));
  bucket.build({.fields = {"n"}, .delimiter = ":", .prefix = "u/"});
  for (const char* key : {"u", "u/none", "u/x:2"}) bucket.put(key, with_n(1));
  IndexRange range = bucket.range_of_query("{}");
  range.partition = "u/x:";
  CHECK(bucket.list(range) == "u/x:2 u/x:1 ");
  CHECK(bucket.total(RowKind::index) == 3);
}

TEST_CASE("a key with too many values is reported, and still found in its place") {
  IndexedBucket bucket(2);
  bucket.build({.fields = {"n"}});
  bucket.put("large", with_numbers(10, 1100));
  bucket.put("low", with_n(5));
  bucket.put("high", with_n(50));
  CHECK(bucket.progress().oversized == std::vector<std::string>{"large"});
  CHECK(bucket.query("{}") == "low large high ");
  CHECK(bucket.query(R"({"n":{"lt":20}})", true) == "large low ");
  CHECK(bucket.query(R"({"n":5})") == "low ");
}

TEST_CASE("every way in which a key ends removes its index rows and claims") {
  IndexedBucket bucket(2);
  bucket.faults(1).cold = true;
  bucket.build({.fields = {"n"}, .unique = true, .prefix = "key-"});
  Operation put = put_op(bucket.key_in(1), with_n(1));
  Operation end = get_op(put.key);
  SECTION("a delete") { end = remove_op(put.key); }
  SECTION("a value that is no object") { end = put_op(put.key, "7"); }
  SECTION("a wider range") { end = {.kind = Operation::Kind::remove, .range = TxnRange{"k"}}; }
  SECTION("a narrower range") {
    end = {.kind = Operation::Kind::remove, .range = TxnRange{"key-0"}};
  }
  SECTION("its TTL") { put.ttl_seconds = 1; }
  SECTION("its lease") { put.lease = got<Lease>(bucket.start(0, GrantCall{1})).id; }
  REQUIRE(bucket.write(txn_of({put})) == "ok");
  CHECK(bucket.total(RowKind::index) + bucket.total(RowKind::claim) == 2);
  CHECK(bucket.write(txn_of({end})) == "ok");
  bucket.advance(6s);
  for (const RowKind kind : {RowKind::index, RowKind::claim, RowKind::note})
    CHECK(bucket.total(kind) == 0);
}

TEST_CASE("a build waits for a transaction that was prepared without the index") {
  IndexedBucket bucket(2);
  leave_prepared(bucket);
  bucket.build({.fields = {"n"}});
  CHECK(bucket.progress().waiting_for == std::vector<std::uint32_t>{1});
  bucket.delays = {};
  bucket.advance(3s);
  CHECK(bucket.progress().state == State::ready);
  CHECK(bucket.query(R"({"n":2})") == bucket.key_in(1) + " ");
}

TEST_CASE("a build of several pieces goes on under the next leader") {
  IndexedBucket bucket(1);
  const std::string padding(900'000, ' ');
  for (int n = 0; n < 7; ++n) bucket.put(std::to_string(n), with_n(-n) + padding);
  bucket.declare({.fields = {"n"}});
  bucket.tick();
  while (bucket.total(RowKind::index) < 4) REQUIRE(bucket.step());
  bucket.change_leader(0);
  CHECK(bucket.query("{}") == "index_building");
  bucket.advance(1s);
  CHECK(bucket.query("{}") == "6 5 4 3 2 1 0 ");
}

TEST_CASE("a query waits for an acknowledged transaction, and delays no writer") {
  IndexedBucket bucket(2);
  bucket.build({.fields = {"n"}});
  leave_prepared(bucket);
  const Awaited page =
      bucket.start(1, PageCall{.items_max = 9,
                               .bytes_max = 999,
                               .index = bucket.range_of_query(R"({"where":{"n":2}})")});
  CHECK(state_of(page) == "waiting");
  CHECK(bucket.put(bucket.key_in(1, 1), with_n(3)) == "ok");
  bucket.delays = {};
  bucket.settle();
  CHECK(got<Page>(page).items.size() == 1);
}

TEST_CASE("a deposed leader answers no query") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  bucket.depose(0, 0);
  CHECK(state_of(bucket.start_at_deposed(0, PageCall{.index = bucket.range_of_query("{}")})) ==
        "waiting");
}

TEST_CASE("a drop also removes the rows of a transaction that was prepared before it") {
  IndexedBucket bucket(2);
  bucket.build({.fields = {"n"}, .unique = true});
  bucket.delays = [](const FakeBucket::Sent& sent) {
    const auto* const resolve = std::get_if<ResolveCall>(&sent.request);
    return resolve != nullptr && resolve->part.has_effect();
  };
  REQUIRE(bucket.write(txn_of(
              {put_op(bucket.key_in(0), with_n(1)), put_op(bucket.key_in(1), with_n(2))})) == "ok");
  bucket.drop_all();
  bucket.advance(7s);
  bucket.delays = {};
  bucket.advance(3s);
  CHECK(bucket.read(bucket.key_in(1)) == with_n(2));
  CHECK(bucket.wrong_rows().empty());
  CHECK(bucket.count(1, RowKind::index_state) == 1);  // the epoch
}

TEST_CASE("a leader with older metadata keeps maintaining an index") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  bucket.around.indexes.clear();
  --bucket.around.epoch;
  bucket.change_leader(0);
  bucket.advance(7s);
  bucket.put("a", with_n(1));
  CHECK(bucket.query("{}") == "a ");
}

TEST_CASE("a ready index stays ready while a shard does not respond") {
  IndexedBucket bucket(4);
  bucket.build({.fields = {"n"}});
  bucket.faults(0).confirms = false;
  CHECK(bucket.progress().state == State::ready);
  bucket.build({.fields = {"m"}});
  CHECK(bucket.progress().state == State::building);
  CHECK(bucket.progress().percent == 75);
}

TEST_CASE("too many index rows fail a transaction, but not the end of a lease") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{1})).id;
  Txn all;
  for (char letter = 'a'; letter < 'm'; ++letter) {
    all.then.push_back(put_op(std::string(4000, letter), with_numbers(0, 60)));
    all.then.back().lease = lease;
  }
  CHECK(bucket.write(all) == "txn_too_large");
  for (const Operation& put : all.then) CHECK(bucket.write(txn_of({put})) == "ok");
  bucket.advance(4s);
  CHECK(bucket.total(RowKind::key) + bucket.total(RowKind::index) == 0);
}

/// Puts of long, expiring keys that the first split of a single shard moves.
Txn moving_puts(const KeyLayout& layout, char letter, const std::string& value) {
  Txn txn;
  for (unsigned n = 0; txn.then.size() < txn_items_max - 3; ++n) {
    std::string key = std::string(4000, letter) + std::to_string(n);
    if (cluster::shard_at_depth(layout.token_of(key), 1, 1) != 1) continue;
    txn.then.push_back(put_op(std::move(key), value));
    txn.then.back().ttl_seconds = 3600;
  }
  return txn;
}

TEST_CASE("the log takes a transaction at all its limits while a split queues its rows") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"n"}});
  for (const char letter : {'a', 'b'})
    REQUIRE(bucket.write(moving_puts(bucket.layout(), letter, with_n(0))) == "ok");
  REQUIRE(bucket.put("large", std::string(strong_value_size_max, 'x')) == "ok");
  bucket.delays = [](const FakeBucket::Sent& sent) {
    const auto* const batch = std::get_if<IntakeCall>(&sent.request);
    return batch != nullptr && batch->kind == IntakeCall::Kind::copy;
  };
  bucket.grow();
  bucket.advance(100ms);

  Txn txn = moving_puts(bucket.layout(), 'a', with_numbers(1, 2) + std::string(8500, ' '));
  const std::size_t keys = txn.then.size();
  txn.then.push_back({.kind = Operation::Kind::remove, .range = TxnRange{"b"}});
  txn.then.insert(txn.then.end(), 2, get_op("large"));
  txn.idempotency_key = "with a receipt";
  REQUIRE(bucket.write(txn) == "ok");
  REQUIRE(bucket.count(0, RowKind::queue) > 0);
  bucket.delays = {};
  REQUIRE(bucket.grown());
  CHECK(bucket.count(1, RowKind::index) == 2 * keys);
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("the compare where tests a document as a query does") {
  IndexedBucket bucket(1);
  bucket.put("a", R"({"name":"Ann","n":3})");
  bucket.put("text", "Ann");
  const auto test = [&](const char* key, std::string where, std::vector<std::string> folded = {}) {
    const Compare compare{.key = key,
                          .target = Compare::Target::where,
                          .value = SharedBytes(std::move(where)),
                          .ignore_case = std::move(folded)};
    const Awaited awaited = bucket.start(Txn{.compare = {compare}});
    if (state_of(awaited) != "ok") return state_of(awaited);
    return got<TxnResult>(awaited).succeeded ? "yes"s : "no"s;
  };
  CHECK(test("a", R"({"n":{"gt":2}})") == "yes");
  CHECK(test("a", R"({"name":"ann"})") == "no");
  CHECK(test("a", R"({"name":"ann"})", {"name"}) == "yes");
  CHECK(test("absent", "{}") == "no");
  CHECK(test("text", "{}") == "no");
  for (const char* wrong : {"", "[]", "{", R"({"n":{"near":2}})"})
    CHECK(test("a", wrong) == "invalid_argument");
}

}  // namespace ouro::strong::indexes_test
