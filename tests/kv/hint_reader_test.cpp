#include "kv/hints/hint_reader.hpp"

#include "kv/hints/hint.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/kv/transfer_steps.hpp"

#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <vector>

namespace ouro::kv::hint_reader_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId away{9};

std::string value_of(const Hint& hint) { return std::string(hint.frame.live.at(0).value.view()); }

/// Hints for a node that is away.
struct Kept {
  Kept() : reader(t.a().db(), t.a().lane(), t.a().lane()) { reader.changed(1); }

  /// What a run keeps of its write number `counter` of the key, which replaces all that it wrote
  /// before.
  Hint hint(NodeId coordinator, std::uint64_t counter) const {
    Hint hint;
    hint.target = away;
    hint.data_key = key_of(0);
    hint.n = 3;
    hint.dot = dot(coordinator, counter);
    const std::string value =
        std::to_string(to_integer(coordinator)) + "-" + std::to_string(counter);
    hint.frame.live = {sibling(hint.dot, value)};
    hint.frame.context.add(Interval{hint.dot.actor, 1, counter});
    hint.frame.names = {hint.dot};
    return hint;
  }
  void keep(const Hint& hint) { put(hint, joined(encode_hint(hint))); }
  /// Nobody can read it.
  void keep_damaged(const Hint& hint) { put(hint, SharedBytes(std::string("damaged"))); }

  KeptObject read() {
    const Result<KeptObject> kept = t.a().run(reader.of_key({away}, key_of(0), Deadline()));
    REQUIRE(kept);
    return *kept;
  }
  std::set<std::string> values() {
    std::set<std::string> values;
    for (const Sibling& sibling : read().object.live) values.emplace(sibling.value.view());
    return values;
  }

  Transfer t;
  HintReader reader;

 private:
  void put(const Hint& hint, const SharedBytes& value) {
    engine::Batch batch;
    batch.put(hints_table, hint_key(hint), value.view());
    REQUIRE(t.a().db().commit_sync(std::move(batch), engine::Durability::memory));
  }
};

TEST_CASE("of a thousand hints of a key the last ones are read") {
  Kept k;
  for (std::uint64_t write = 1; write <= 1000; ++write)
    write <= 900 ? k.keep_damaged(k.hint(n1, write)) : k.keep(k.hint(n1, write));
  CHECK(k.values() == std::set{value_of(k.hint(n1, 1000))});
}

TEST_CASE("what several nodes wrote of a key is read of each") {
  Kept k;
  std::set<std::string> last;
  for (const NodeId coordinator : {n1, n2, n3}) {
    for (std::uint64_t write = 1; write <= 200; ++write) k.keep(k.hint(coordinator, write));
    last.insert(value_of(k.hint(coordinator, 200)));
  }
  CHECK(k.values() == last);
}

TEST_CASE(
    "hints that the last ones replace are not read where other keys were written between them") {
  Kept k;
  DotSet replaced;
  for (std::uint64_t write = 1; write <= 1000; ++write) {
    Hint hint = k.hint(n1, 3 * write);
    replaced.add(hint.dot);
    hint.frame.context = replaced;
    write <= 900 ? k.keep_damaged(hint) : k.keep(hint);
  }
  CHECK(k.values() == std::set{value_of(k.hint(n1, 3000))});
}

TEST_CASE("a delete over what is kept undoes all writes of one moment, however many") {
  Kept k;
  Object replica;
  DotSet seen;
  for (std::uint64_t write = 1; write <= 500; ++write) {
    Hint hint = k.hint(n1, write);
    hint.frame.context = DotSet{hint.dot};  // none knew of another
    k.keep(hint);
    merge(replica, seen, hint.frame);
  }
  const KeptObject kept = k.read();
  CHECK(kept.object.live.size() == 500);
  merge(replica, seen, Frame{{}, kept.context, {dot(n1, 501)}});
  CHECK(replica.live.empty());
}

TEST_CASE("hints of an arc are read together and in the order of their writes") {
  Kept k;
  constexpr std::uint64_t writes = 50;
  for (std::uint64_t write = 1; write <= writes; ++write) {
    Hint hint = k.hint(n1, write);
    hint.data_key = key_of(static_cast<unsigned>(writes - write));
    k.keep(hint);
  }
  Hint next = k.hint(n1, 1);
  next.data_key = data_key({ring::first_token(arc1.arc + 1, arc1.arc_count()), "bucket", 1, "k"});
  k.keep(next);

  const auto view = std::make_shared<const cluster::View>(k.t.view());
  constexpr std::size_t a_few = 1000;
  const auto page = k.t.a().run(k.reader.page(away, hint_prefix(away), a_few, view));
  REQUIRE(page);
  std::vector<std::uint64_t> order, expected(writes);
  for (const HintRow& row : page->rows) order.push_back(parse_hint_key(row.key)->dot.counter);
  std::iota(expected.begin(), expected.end(), 1);
  CHECK(order == expected);
  const auto rest = k.t.a().run(k.reader.page(away, page->next, a_few, view));
  REQUIRE(rest);
  CHECK(rest->rows.size() == 1);
}

TEST_CASE("nobody waits for hints longer than he has patience") {
  Kept k;
  k.keep(k.hint(n1, 1));
  k.t.a().machine().lane_timing() = {1h, 1h};
  Clock& clock = k.t.a().world().loop(0).clock();
  const Deadline until{&clock, clock.now() + 200ms};
  const auto read = k.t.a().begin(k.reader.of_key({away}, key_of(0), until));
  k.t.scheduler.run_for(201ms);
  REQUIRE(read->has_value());
  REQUIRE_FALSE(**read);
  CHECK((**read).error().code == ErrorCode::timeout);
}

}  // namespace
}  // namespace ouro::kv::hint_reader_test
