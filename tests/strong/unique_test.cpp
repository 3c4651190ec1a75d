// Unique indexes (rules U1 to U4), and random schedules with faults, a build and splits.
#include "strong/model/index/claims.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "tests/strong/indexed_bucket.hpp"
#include "tests/strong/old_rows.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <map>
#include <set>
#include <string>

namespace ouro::strong::unique_test {

using namespace fake;
using namespace std::chrono_literals;
using State = IndexProgress::State;

std::string with_u(const std::string& json) { return "{\"u\":" + json + "}"; }
cluster::IndexDefinition unique_u() { return {.fields = {"u"}, .unique = true}; }

TEST_CASE("a unique value has one key at a time, in whichever shards the keys and the claim are") {
  IndexedBucket bucket(4);
  bucket.build(unique_u());
  for (unsigned pair = 0; pair < 16; ++pair) {
    const std::string a = bucket.key_in(pair % 4), b = bucket.key_in(pair / 4, 1);
    const std::string value = with_u(std::to_string(pair));
    CHECK(bucket.put(a, value) == "ok");
    CHECK(bucket.put(a, value + " ") == "ok");
    CHECK(bucket.put(b, value) == "unique_violation");
    CHECK(bucket.write(txn_of({remove_op(a)})) == "ok");
    CHECK(bucket.put(b, value) == "ok");
    bucket.advance(2500ms);  // the collector finds the claim in use again
    CHECK(bucket.put(a, value) == "unique_violation");
  }
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("replacing an unreadable value removes its index rows and claims", "[rot]") {
  IndexedBucket bucket(4);
  bucket.build(unique_u());
  const std::string bad = bucket.key_in(2), other = bucket.key_in(0);
  // The index row of a long string does not determine its claim.
  const std::string values = "[1,2,3,\"" + std::string(300, 'x') + "\"]";
  REQUIRE(bucket.put(bad, with_u(values + R"(,"rotten":true)")) == "ok");
  REQUIRE(bucket.put(bucket.key_in(2, 1), with_u("9")) == "ok");
  bucket.advance(100ms);
  bucket.faults(2).corrupt = "rotten";

  CHECK(bucket.put(other, with_u("1")) == "storage");
  Txn keeps = txn_of({put_op(other, with_u("1"))});
  keeps.otherwise.push_back(remove_op(bad));
  CHECK(bucket.write(keeps) == "unique_violation");

  SECTION("a delete") { CHECK(bucket.write(txn_of({remove_op(bad)})) == "ok"); }
  SECTION("a put that keeps one of the values") { CHECK(bucket.put(bad, with_u("[2,4]")) == "ok"); }
  SECTION("a transaction from another shard that takes one of them") {
    CHECK(bucket.write(txn_of({remove_op(bad), put_op(other, with_u("1"))})) == "ok");
  }
  bucket.advance(5s);
  CHECK(bucket.wrong_rows().empty());
  CHECK(bucket.total(RowKind::note) == 0);
}

TEST_CASE("an object that cannot be parsed does not bypass a unique index") {
  IndexedBucket bucket(1);
  bucket.build(unique_u());
  CHECK(bucket.put("a", with_u("1")) == "ok");
  for (const std::string& other : {std::string("NaN"), std::string(70, '[') + std::string(70, ']')})
    CHECK(bucket.put("b", with_u("1,\"x\":" + other)) == "not_a_document");
  CHECK(bucket.put("b", "plain text") == "ok");
}

std::string behind_mark(const std::string& text) { return "\xef\xbb\xbf" + text; }

TEST_CASE("a unique index rejects a value in which it would miss a field") {
  IndexedBucket bucket(1);
  bucket.build(unique_u());
  for (const std::string& value :
       {behind_mark(with_u("1")), behind_mark("\r\n" + with_u("1")),
        std::string("\xff\xfe{\0}\0", 6), std::string("\xfe\xff\0{\0}", 6),
        std::string("\0{\0\"\0\"\0:\0[\0]\0}", 14), with_u(R"({"$oid":"a"})"), with_u("[1,[{}]]"),
        with_u(R"(null,"\u0075":1)")}) {
    CAPTURE(value);
    CHECK(bucket.put("a", value) == "not_a_document");
  }
  for (const std::string& value : {behind_mark("text"), behind_mark(""), with_u(R"([],"x":{})")})
    CHECK(bucket.put("a", value) == "ok");
}

TEST_CASE("a value that a unique index exempts need not be checkable") {
  IndexedBucket bucket(1);
  cluster::IndexDefinition index = unique_u();
  index.fields.emplace_back("v");
  index.delimiter = "/";
  index.prefix = "t";
  bucket.build(index);
  const std::string both = with_u(R"({},"v":1)");
  CHECK(bucket.put("t/a", both) == "not_a_document");
  CHECK(bucket.put("t/a", with_u("{}")) == "ok");
  CHECK(bucket.put("t/a", with_u(R"({},"v":null)")) == "ok");
  CHECK(bucket.put("t", both) == "ok");
  CHECK(bucket.put("other/a", behind_mark(both)) == "ok");
}

/// Removes the marker of what `put` has stored, and the mark of the bucket's only index.
void unmark(RowMap& rows, const IndexedBucket& bucket, const Operation& put) {
  SharedBytes& stored = rows.at(row_key(RowKind::index_state, bucket.around.indexes.at(0).id));
  IndexStateRow state = from_bytes<IndexStateRow>(stored).value();
  state.marked = false;
  stored = SharedBytes(to_bytes(state));
  const SharedIndexes indexes{state.index};
  const KeyEntries entries = entries_in(indexes, bucket.layout(), put.key, put.value.view());
  REQUIRE(rows.erase(entries.markers.at(0).key) == 1);
}

TEST_CASE("stored keys that a unique index cannot check are listed until they change") {
  IndexedBucket bucket(2);
  const std::string a = bucket.key_in(0), b = bucket.key_in(1);
  Txn txn = txn_of(
      {put_op(a, behind_mark(with_u("1"))), put_op(b, with_u("{}")), put_op("c", with_u("1"))});
  SECTION("from before the index") {
    REQUIRE(bucket.write(txn) == "ok");
    bucket.build(unique_u());
  }
  SECTION("from a restore") {
    bucket.build(unique_u());
    txn.restores = true;
    REQUIRE(bucket.write(txn) == "ok");
  }
  SECTION("from release 0.5.0, which stored no markers") {
    bucket.build(unique_u());
    txn.restores = true;
    REQUIRE(bucket.write(txn) == "ok");
    bucket.advance(1s);
    for (const unsigned shard : {0U, 1U})
      restart_with(bucket, shard, [&](RowMap& rows) { unmark(rows, bucket, txn.then[shard]); });
    bucket.advance(1s);
  }
  CHECK(bucket.progress().state == IndexProgress::State::ready);
  CHECK((bucket.progress().unchecked == std::vector{std::min(a, b), std::max(a, b)}));
  CHECK(bucket.query("{}") == b + " c ");
  CHECK(bucket.wrong_rows().empty());
  CHECK(bucket.put(a, with_u("1")) == "unique_violation");
  CHECK(bucket.write(txn_of({put_op(a, with_u("2")), Operation{Operation::Kind::remove, b}})) ==
        "ok");
  CHECK(bucket.progress().unchecked.empty());
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("a key that a unique index cannot check accepts writes that keep its indexed fields") {
  IndexedBucket bucket(2);
  const std::string a = bucket.key_in(0), b = bucket.key_in(1);
  const std::string stored = with_u(R"({"x":"é","y":[1,2]},"v":1)");
  const std::string respelled = R"({"n":1, "v":1, "u":{"y":[1, 2], "x":"\u00e9"}})";
  REQUIRE(bucket.write(txn_of({put_op(a, behind_mark(stored)), put_op(b, stored)})) == "ok");
  bucket.build({.fields = {"u", "v"}, .unique = true});
  const auto patch = [&](const std::string& json) {
    Operation operation = put_op(b, json);
    operation.kind = Operation::Kind::patch;
    return bucket.write(txn_of({operation}));
  };
  CHECK(bucket.write(txn_of({put_op(a, behind_mark(respelled)), put_op(b, respelled)})) == "ok");
  CHECK(patch(R"({"n":2})") == "ok");
  for (const char* change :
       {R"({"v":2})", R"({"v":"1"})", R"({"u":{"y":[2,1]}})", R"({"u":{"x":null,"z":"é"}})"})
    CHECK(patch(change) == "not_a_document");
  CHECK(bucket.put(a, behind_mark(with_u(R"(1,"v":1)"))) == "not_a_document");
  CHECK(bucket.put("copy", stored) == "not_a_document");
  CHECK(bucket.progress().unchecked.size() == 2);
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("uniqueness is judged by the final state of a transaction") {
  IndexedBucket bucket(2);
  bucket.build(unique_u());
  const std::string a = bucket.key_in(0), b = bucket.key_in(1), one = with_u("1"),
                    two = with_u("2");
  CHECK(bucket.write(txn_of({put_op(a, one), put_op(b, one)})) == "unique_violation");
  CHECK(bucket.read(a) == "absent");
  CHECK(bucket.write(txn_of({put_op(a, one), put_op(b, one), put_op(b, two)})) == "ok");
  CHECK(bucket.write(txn_of({put_op(a, two), put_op(b, one)})) == "ok");
  CHECK(bucket.write(txn_of({get_op(b), put_op("c", one)})) == "unique_violation");
  const Operation clear{.kind = Operation::Kind::remove, .range = TxnRange{"key"}};
  CHECK(bucket.write(txn_of({put_op("c", one), clear})) == "ok");
}

TEST_CASE("unique values are compared exactly, and nulls are exempt") {
  const auto collide = [](const std::string& a, const std::string& b,
                          cluster::IndexDefinition index = unique_u()) {
    IndexedBucket bucket(2);
    bucket.build(std::move(index));
    REQUIRE(bucket.put("x:a", a) == "ok");
    const std::string state = bucket.put("y:b", b);
    CHECK((state == "ok" || state == "unique_violation"));
    return state != "ok";
  };
  const std::string stem = '"' + std::string(300, 'x');
  CHECK(collide(with_u("1"), with_u("1.0")));
  CHECK(!collide(with_u("1"), with_u("\"1\"")));
  CHECK(collide(with_u(stem + "a\""), with_u(stem + "\\u0061\"")));
  CHECK(!collide(with_u(stem + "a\""), with_u(stem + "b\"")));
  CHECK(collide(with_u("[1,2,2]"), with_u("[2,3]")));
  CHECK(!collide(with_u("null"), with_u("null")));
  CHECK(!collide("{}", "{}"));
  CHECK(!collide(with_u("1"), with_u("1"), {.fields = {"u", "v"}, .unique = true}));
  CHECK(!collide(with_u("1"), with_u("1"), {.fields = {"u"}, .delimiter = ":", .unique = true}));
  CHECK(collide(with_u("\"A\""), with_u("\"a\""),
                {.fields = {"u"}, .ignore_case = 1, .unique = true}));
}

TEST_CASE("a claim that is not applied yet refuses a second key") {
  IndexedBucket bucket(1);
  bucket.build(unique_u());
  bucket.faults(0).applies = false;
  SECTION("from the cache") {}
  SECTION("from the disk") { bucket.faults(0).cold = true; }
  CHECK(bucket.put("a", with_u("1")) == "ok");
  CHECK(bucket.put("b", with_u("1")) == "unique_violation");
}

TEST_CASE("a repeated request finds its receipt without its claims") {
  IndexedBucket bucket(4);
  bucket.build(unique_u());
  Txn txn = txn_of({put_op(bucket.key_in(3), with_u("[1,2,3,4]"))});
  txn.idempotency_key = "once";
  CHECK(bucket.write(txn) == "ok");
  CHECK(bucket.put(bucket.key_in(3), "{}") == "ok");
  CHECK(bucket.write(txn) == "ok");
  CHECK(bucket.read(bucket.key_in(3)) == "{}");
}

TEST_CASE("the value of a key is free as soon as its lease has ended") {
  IndexedBucket bucket(2);
  bucket.build(unique_u());
  Operation leased = put_op(bucket.key_in(1), with_u("1"));
  leased.lease = got<Lease>(bucket.start(0, GrantCall{1})).id;
  REQUIRE(bucket.write(txn_of({leased})) == "ok");
  bucket.delays = [](const FakeBucket::Sent& sent) {  // the deletion of the lease's keys
    const auto* const prepare = std::get_if<PrepareCall>(&sent.request);
    return prepare != nullptr && !prepare->grows;
  };
  bucket.advance(2s);
  REQUIRE(bucket.count(1, RowKind::key) == 1);
  CHECK(bucket.query("{}").empty());
  CHECK(bucket.put("other", with_u("1")) == "ok");
  CHECK(bucket.put(leased.key, with_u("1")) == "unique_violation");
}

TEST_CASE("a request may add only so many unique values") {
  IndexedBucket bucket(2);
  bucket.build(unique_u());
  std::string values = "[0";
  for (std::size_t n = 1; n < txn_claims_max; ++n) values += "," + std::to_string(n);
  CHECK(bucket.put("a", with_u(values + ",-1]")) == "txn_too_large");
  CHECK(bucket.put("a", with_u(values + "]")) == "ok");
}

TEST_CASE("a duplicate fails the build, and the index then enforces nothing") {
  IndexedBucket bucket(4);
  const std::vector<std::string> keys{bucket.key_in(1, 0), bucket.key_in(3, 1)};
  for (const std::string& key : keys) bucket.put(key, with_u("1"));
  bucket.build(unique_u());
  CHECK(bucket.progress().state == State::failed);
  CHECK(bucket.progress().duplicates == keys);
  CHECK(bucket.query("{}") == "index_failed");
  for (unsigned shard = 0; shard < 4; ++shard)
    CHECK(bucket.put(bucket.key_in(shard, 2), with_u("2")) == "ok");
}

TEST_CASE("a stored object that cannot be parsed fails the build of a unique index only") {
  for (const bool unique : {false, true}) {
    IndexedBucket bucket(1);
    REQUIRE(bucket.put("a", with_u("1")) == "ok");
    REQUIRE(bucket.put("b", with_u("1,\"x\":NaN")) == "ok");
    REQUIRE(bucket.put("c", "plain text") == "ok");
    cluster::IndexDefinition definition = unique_u();
    definition.unique = unique;
    bucket.build(definition);
    CHECK(bucket.progress().state == (unique ? State::failed : State::ready));
    if (unique) CHECK(bucket.progress().duplicates == std::vector<std::string>{"b"});
    CHECK(bucket.put("b", with_u("2")) == "ok");
  }
}

TEST_CASE("a build waits for an attempt that has read a key's unique values without the index") {
  IndexedBucket bucket(2);
  const std::string owner = bucket.key_in(0);
  bucket.declare(unique_u());  // no leader has noticed it yet
  const SharedIndexes indexes{compile_index(JsonSchema::spec_of(bucket.around.indexes[0]))};
  std::string value, claim;
  for (int n = 0; bucket.layout().shard_of_token(token_of_index_row(claim)) != 1; ++n) {
    value = with_u(std::to_string(n));
    claim = entries_in(indexes, bucket.layout(), owner, value).claims.at(0);
  }
  REQUIRE(bucket.put(owner, value) == "ok");
  bucket.delays = [](const FakeBucket::Sent& sent) {
    const auto* const prepare = std::get_if<PrepareCall>(&sent.request);
    return prepare != nullptr && !prepare->reads.keys.empty();
  };
  const Awaited second = bucket.start(0, TxnCall{.txn = txn_of({put_op(bucket.key_in(1), value)}),
                                                 .additions = {{claim}, {owner}}});
  bucket.advance(500ms);
  bucket.delays = {};
  bucket.advance(3s);
  CHECK(state_of(second) == "ok");
  CHECK(bucket.progress().state == State::failed);
}

TEST_CASE("claims that a forced recovery has lost are made again") {
  IndexedBucket bucket(2);
  bucket.build(unique_u());
  bucket.put(bucket.key_in(0), with_u("[1,2,3,4,5,6,7,8]"));
  REQUIRE(bucket.count(1, RowKind::claim) > 0);
  bucket.recover(1);
  CHECK(bucket.progress().state == State::building);
  bucket.advance(2s);
  CHECK(bucket.progress().state == State::ready);
  CHECK(bucket.wrong_rows().empty());
}

TEST_CASE("the rebuild after a forced recovery deletes index rows whose key was lost") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"u"}});
  for (const char* const key : {"kept", "lost"}) REQUIRE(bucket.put(key, with_u("1")) == "ok");
  RowMap rows = bucket.leader(0).applied_rows();
  REQUIRE(rows.erase(row_key(RowKind::key, "lost")) == 1);
  bucket.recover_from({{0, rows}});
  bucket.advance(2s);
  CHECK(bucket.progress().state == State::ready);
  CHECK(bucket.count(0, RowKind::index) == 1);
}

TEST_CASE("that rebuild ends while writes keep adding rows at the end of the index") {
  IndexedBucket bucket(1);
  bucket.build({.fields = {"u"}});
  REQUIRE(bucket.put("k0", with_u("0")) == "ok");
  bucket.faults(0).paced = true;
  bucket.recover_from({});
  for (int n = 1; n < 60; ++n) {
    REQUIRE(bucket.put("k" + std::to_string(n), with_u(std::to_string(n))) == "ok");
    bucket.advance(50ms);
  }
  CHECK(bucket.progress().state == State::ready);
  CHECK(bucket.wrong_rows().empty());
}

/// Clients that write random values to a few keys.
class Writers {
 public:
  static constexpr unsigned keys = 10;

  Writers(IndexedBucket& bucket, Random& random) : bucket_(bucket), random_(random) {}

  /// `contend`: different keys may get the same value.
  void step(bool contend) {
    auto& [call, awaited] = clients_.at(random_.below(clients_.size()));
    const std::string state = awaited ? state_of(awaited) : "new";
    if (state == "waiting") return;
    if (state == "ok" && std::holds_alternative<Additions>(awaited->value())) {
      call.additions = got<Additions>(awaited);
    } else {
      ++outcomes[state];
      call = {txn_of({next_write(contend)})};
      if (random_.below(3) == 0) call.txn.then.push_back(next_write(contend));
    }
    awaited = bucket_.post(home_of(call, bucket_.layout()), call);
  }

  std::map<std::string, unsigned> outcomes;

 private:
  Operation next_write(bool contend) {
    const std::uint64_t key = random_.below(keys);
    if (random_.below(6) == 0) return remove_op(std::to_string(key));
    const std::uint64_t base = contend ? random_.below(keys) : key;
    return put_op(std::to_string(key), with_u(std::to_string(base + keys * random_.below(2))));
  }

  IndexedBucket& bucket_;
  Random& random_;
  std::array<std::pair<TxnCall, Awaited>, 4> clients_;
};

void run_with_faults(IndexedBucket& bucket, Writers& writers, Random& random, bool contend) {
  for (std::uint64_t left = 100 + random.below(1200); left > 0; --left) {
    bucket.step(&random);
    if (random.below(5) == 0) writers.step(contend);
    if (random.below(25) == 0) bucket.tick();
    if (random.below(300) == 0) bucket.lose(random);
    if (random.below(300) != 0) continue;
    const auto shard = static_cast<unsigned>(random.below(bucket.around.bucket.count()));
    bucket.faults(shard).cold = random.below(2) == 0;
    bucket.change_leader(shard, random.below(3));
  }
}

void check_settled(IndexedBucket& bucket) {
  REQUIRE(bucket.grown());
  bucket.advance(12s);
  CHECK(bucket.progress().state == State::ready);
  CHECK(bucket.wrong_rows().empty());
  for (unsigned key = 0; key < Writers::keys; ++key) {
    const std::string value = bucket.read(std::to_string(key));
    if (value != "absent") CHECK(bucket.query(value) == std::to_string(key) + " ");
  }
}

TEST_CASE("rows and claims equal the keys after random faults during a build and splits") {
  unsigned written = 0, refused = 0;
  Seeds seeds(60, 20);
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed);
    SeededRandom random(seed);
    IndexedBucket bucket(1 + seed % 2);
    Writers writers(bucket, random);
    const std::uint64_t grows_at = random.below(3);
    for (unsigned stage = 0; stage < 3; ++stage) {
      if (stage == grows_at) bucket.grow();
      if (stage == 1) bucket.declare(unique_u());
      run_with_faults(bucket, writers, random, false);
    }
    check_settled(bucket);
    CHECK(writers.outcomes["unique_violation"] == 0);
    bucket.grow();
    for (unsigned stage = 0; stage < 3; ++stage) run_with_faults(bucket, writers, random, true);
    check_settled(bucket);
    written += writers.outcomes["ok"];
    refused += writers.outcomes["unique_violation"];
  }
  CHECK(written > 0);
  CHECK(refused > 0);
}

}  // namespace ouro::strong::unique_test
