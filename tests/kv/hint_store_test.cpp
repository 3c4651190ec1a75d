// The hint store merges, counts and bounds its rows, however slow or full the disk is.
#include "kv/hints/hint_store.hpp"

#include "engine/maintenance.hpp"
#include "engine/reserve.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/kv/transfer_steps.hpp"

#include <limits>
#include <memory>
#include <optional>

namespace ouro::kv::hint_store_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId away{9};

/// An empty store on a disk that takes seconds for whatever it is told.
struct SlowStore {
  SlowStore()
      : reader(t.a().db(), t.a().lane(), t.a().lane()),
        store({t.a().db(), reader, t.a().world().loop(0).clock(), statistics}) {
    REQUIRE(t.a().run(store.count()));
    t.a().machine().lane_timing() = {2s, 2s};
  }

  using Keeping = std::shared_ptr<const std::optional<Status>>;
  /// The hint is on its way to the disk when this returns.
  Keeping keep() {
    Hint hint;
    hint.target = away;
    hint.data_key = key_of(0);
    hint.n = 3;
    hint.dot = dot(n1, 1);
    hint.frame.live = {sibling(hint.dot, "v")};
    hint.frame.names = {hint.dot};
    Keeping keeping = t.a().begin(store.keep(std::move(hint)));
    t.scheduler.run_for(1s);
    REQUIRE_FALSE(keeping->has_value());
    return keeping;
  }
  /// What a round has found that begins now and sees no hint.
  HintStore::Tally nothing() {
    HintStore::Tally found;
    found.changes = store.tallies().at(away).changes;
    return found;
  }
  std::uint64_t hints() { return store.tallies().at(away).hints; }
  std::size_t read() {
    const Result<KeptObject> kept = t.a().run(reader.of_key({away}, key_of(0), Deadline()));
    REQUIRE(kept);
    return kept->object.live.size();
  }

  Transfer t;
  Statistics statistics;
  HintReader reader;
  HintStore store;
};

/// More hints of an earlier run than are counted in one go, on a disk that can fail.
struct EarlierHints {
  static constexpr unsigned count = 10'000;

  EarlierHints() : reader(t.a().db(), t.a().lane(), t.a().lane()) {
    for (unsigned first = 0; first < count; first += 1000) {
      engine::Batch batch;
      for (unsigned i = first; i < first + 1000; ++i) {
        Hint hint;
        hint.target = away;
        hint.data_key = key_of(i);
        hint.n = 3;
        hint.dot = dot(n1, i + 1);
        hint.frame.names = {hint.dot};
        batch.put(hints_table, hint_key(hint), encode_hint(hint));
      }
      REQUIRE(t.a().db().commit_sync(std::move(batch), engine::Durability::disk));
    }
    REQUIRE(t.a().db().flush_sync());
    HintStore::Parts parts{t.a().db(), reader, t.a().world().loop(0).clock(), statistics};
    store.emplace(parts);
    t.a().machine().disk().fail_when([this](sim::Operation operation, const std::string&) {
      const bool fails = operation == sim::Operation::read && ++reads > reads_allowed;
      return fails ? std::optional(ErrorCode::io) : std::nullopt;
    });
  }

  Transfer t;
  Statistics statistics;
  HintReader reader;
  std::optional<HintStore> store;
  unsigned reads = 0, reads_allowed = std::numeric_limits<unsigned>::max();
};

TEST_CASE("hints of earlier runs are counted once, also if the disk fails while they are") {
  EarlierHints whole;
  REQUIRE(whole.t.a().run(whole.store->count()));
  EarlierHints hints;
  hints.reads_allowed = whole.reads - 1;
  REQUIRE_FALSE(hints.t.a().run(hints.store->count()));
  hints.reads_allowed = std::numeric_limits<unsigned>::max();
  REQUIRE(hints.t.a().run(hints.store->count()));
  CHECK(hints.store->tallies().at(away).hints == EarlierHints::count);
  CHECK(hints.reader.keeps_for(away));
}

TEST_CASE("hints of earlier runs are counted after a file of another table was quarantined") {
  EarlierHints hints;
  engine::Db& db = hints.t.a().db();
  const auto newest = std::make_shared<std::string>();
  hints.t.a().machine().disk().fail_when([newest](sim::Operation, const std::string& path) {
    if (path.ends_with(".sst") && path > *newest) *newest = path;
    return std::optional<ErrorCode>();
  });
  engine::Batch batch;
  batch.put(names_table, "key", "value");
  REQUIRE(db.commit_sync(std::move(batch), engine::Durability::disk));
  REQUIRE(db.flush_sync());
  hints.t.a().machine().disk().flip(*newest, 4);
  REQUIRE_FALSE(db.scrub(SIZE_MAX).damage.empty());
  auto& upkeep = engine::maintenance(db);
  const Result<engine::Damage> damage = upkeep.assess(upkeep.health().damaged.at(0).number);
  REQUIRE(damage);
  REQUIRE(upkeep.quarantine(*damage, true));

  REQUIRE_FALSE(hints.t.a().run(hints.store->count()));
  REQUIRE(hints.t.a().run(hints.store->count()));
  CHECK(hints.store->tallies().at(away).hints == EarlierHints::count);
}

TEST_CASE("a round that ends while a hint is on its way to the disk does not forget it") {
  SlowStore s;
  const auto keeping = s.keep();
  s.store.settle(away, s.nothing());
  REQUIRE(finish(s.t, keeping));
  CHECK(s.hints() == 1);
  CHECK(s.read() == 1);
}

TEST_CASE("a round that passed by before a hint came to lie there does not forget it") {
  SlowStore s;
  const auto keeping = s.keep();
  const HintStore::Tally found = s.nothing();
  REQUIRE(finish(s.t, keeping));
  s.store.settle(away, found);
  CHECK(s.hints() == 1);
  CHECK(s.read() == 1);
}

TEST_CASE("a hint that the disk did not take is not counted, whatever a round found meanwhile") {
  SlowStore s;
  s.t.a().machine().disk().fail_when(
      [](sim::Operation, const std::string&) { return std::optional(ErrorCode::io); });
  const auto keeping = s.keep();
  s.store.settle(away, s.nothing());
  REQUIRE_FALSE(finish(s.t, keeping));
  CHECK(s.hints() == 0);
  CHECK(s.store.tallies().at(away).bytes == 0);
}

TEST_CASE("the hint of a retry still names all dots of the first attempt") {
  SlowStore s;
  s.t.a().machine().lane_timing() = {};
  Hint hint;
  hint.target = away;
  hint.data_key = key_of(0);
  hint.n = 3;
  hint.dot = dot(n1, 1);
  const std::vector<Dot> all{dot(n1, 1), dot(n1, 2), dot(n1, 3)};
  hint.frame = {{}, {all[0], all[1], all[2]}, all};
  REQUIRE(s.t.a().run(s.store.keep(hint)));
  SECTION("in memory") {}
  SECTION("in a table file") { REQUIRE(s.t.a().db().flush_sync()); }
  hint.frame.names = {hint.dot};
  REQUIRE(s.t.a().run(s.store.keep(hint)));
  const auto row = s.t.a().run(s.reader.read(hint_key(hint)));
  CHECK(decode_hint(hint_key(hint), row->value())->frame.names == all);
}

/// An empty store, for merged hints.
struct MergingStore {
  MergingStore() { REQUIRE(t.a().run(store.count())); }

  /// Of the key's next write, which replaces the earlier ones.
  Hint next(unsigned key, const std::string& value, HintForm form = HintForm::merged) {
    Hint hint;
    hint.target = away;
    hint.data_key = key_of(key);
    hint.n = 3;
    hint.form = form;
    const Dot written = dot(n1, ++counter);
    if (form == HintForm::reference) return hint;
    hint.frame.live = {sibling(written, value)};
    hint.frame.context.add(Interval{written.actor, 1, counter});
    hint.names = {written};
    return hint;
  }
  Status keep(Hint hint) { return t.a().run(store.keep(std::move(hint))); }
  std::vector<HintRow> rows() {
    const Result<HintPage> page = t.a().run(reader.page(away, hint_prefix(away), 1 << 20, view));
    REQUIRE(page);
    return page->rows;
  }
  Values values(unsigned key) {
    const Result<KeptObject> kept = t.a().run(reader.of_key({away}, key_of(key), Deadline()));
    REQUIRE(kept);
    Values found;
    for (const Sibling& value : kept->object.live) found.emplace_back(value.value.view());
    return found;
  }
  void check_tally(std::size_t expected) {
    std::size_t bytes = 0;
    for (const HintRow& row : rows()) bytes += row.key.size() + row.value.size();
    CHECK(rows().size() == expected);
    CHECK(store.tallies().at(away).hints == expected);
    CHECK(store.tallies().at(away).bytes == bytes);
    CHECK(reader.bytes() == bytes);
    CHECK(reader.any() == (expected > 0));
  }
  /// Shrinks or grows the disk, so that `bytes` can be written before its reserve.
  void leave_headroom(std::uint64_t bytes) {
    sim::FileSystem& disk = t.a().machine().disk();
    const std::uint64_t capacity = 1 << 30;
    disk.set_capacity(capacity);
    REQUIRE(engine::maintenance(t.a().db()).resume());
    disk.set_capacity(capacity - engine::headroom_of(t.a().db()) + bytes);
    REQUIRE(engine::maintenance(t.a().db()).resume());
  }

  Transfer t;
  std::shared_ptr<const cluster::View> view = std::make_shared<const cluster::View>(t.view());
  Statistics statistics;
  HintReader reader{t.a().db(), t.a().lane(), t.a().lane()};
  HintStore store{{t.a().db(), reader, t.a().world().loop(0).clock(), statistics}};
  std::uint64_t counter = 0;
};

TEST_CASE("the writes of a key are one row, and each counts as stored and delivered",
          "[merged-hints]") {
  MergingStore s;
  for (int write = 1; write <= 50; ++write) {
    REQUIRE(s.keep(s.next(0, std::to_string(write))));
    REQUIRE(s.keep(s.next(1, "", HintForm::reference)));
    if (write % 20 == 0) REQUIRE(s.t.a().db().flush_sync());
  }
  s.check_tally(2);
  CHECK(s.values(0) == Values{"50"});
  CHECK(s.values(1).empty());
  REQUIRE(s.t.a().run(s.store.remove(away, s.rows())));
  s.check_tally(0);
  CHECK(s.statistics.hints_stored.value() == 100);
  CHECK(s.statistics.hints_delivered.value() == 100);
}

TEST_CASE("a hint is merged with those that are still on their way to the disk",
          "[T22][merged-hints]") {
  MergingStore s;
  s.t.a().machine().lane_timing() = {1s, 1s};
  std::vector<SlowStore::Keeping> keeping;
  for (const char* value : {"a", "b", "c"}) {
    Hint hint = s.next(0, value);
    hint.frame.context = hint.names;  // concurrent
    keeping.push_back(s.t.a().begin(s.store.keep(std::move(hint))));
  }
  for (const SlowStore::Keeping& each : keeping) REQUIRE(finish(s.t, each));
  s.check_tally(1);
  CHECK(s.values(0) == Values{"a", "b", "c"});
}

TEST_CASE("a row that has changed since it was delivered is not deleted", "[T24][merged-hints]") {
  MergingStore s;
  REQUIRE(s.keep(s.next(0, "delivered")));
  const std::vector<HintRow> delivered = s.rows();
  s.t.a().machine().lane_timing() = {1s, 1s};
  std::shared_ptr<const std::optional<Status>> first, second;
  SECTION("the write is first") {
    first = s.t.a().begin(s.store.keep(s.next(0, "new")));
    s.t.scheduler.run_for(GENERATE(1ms, 5000ms));
    second = s.t.a().begin(s.store.remove(away, delivered));
  }
  SECTION("the deletion is first") {
    first = s.t.a().begin(s.store.remove(away, delivered));
    s.t.scheduler.run_for(1ms);
    second = s.t.a().begin(s.store.keep(s.next(0, "new")));
  }
  REQUIRE(finish(s.t, first));
  REQUIRE(finish(s.t, second));
  s.check_tally(1);
  CHECK(s.values(0) == Values{"new"});
}

TEST_CASE("a row that cannot take a write stays beside the new one", "[merged-hints]") {
  MergingStore s;
  REQUIRE(s.keep(s.next(0, "old owners")));
  Hint other = s.next(0, "new owners");
  other.owners = 7;
  other.frame.context = other.names;
  REQUIRE(s.keep(other));
  s.check_tally(2);
  CHECK(s.values(0) == Values{"old owners", "new owners"});
  CHECK(hint_owners(s.rows().front().value.view()) == 0);
}

TEST_CASE("a hint of an earlier release is read together with the merged one", "[merged-hints]") {
  MergingStore s;
  Hint old = s.next(0, "level 7", HintForm::write);
  old.dot = old.frame.live[0].dot;
  old.frame.names = {old.dot};
  REQUIRE(s.keep(old));
  Hint merged = s.next(0, "level 8");
  merged.frame.context = merged.names;
  REQUIRE(s.keep(merged));
  s.check_tally(2);
  CHECK(s.values(0) == Values{"level 7", "level 8"});
}

TEST_CASE("a hint for a new or a recently written key does not wait for a read", "[merged-hints]") {
  MergingStore s;
  for (unsigned key = 0; key < 10; ++key) REQUIRE(s.keep(s.next(key, "v")));
  REQUIRE(s.t.a().db().flush_sync());
  REQUIRE(s.keep(s.next(0, "v")));
  const auto reads = std::make_shared<unsigned>();
  s.t.a().machine().disk().fail_when([reads](sim::Operation operation, const std::string&) {
    *reads += operation == sim::Operation::read ? 1 : 0;
    return std::optional<ErrorCode>();
  });
  for (unsigned key = 10; key < 30; ++key) {
    REQUIRE(s.keep(s.next(key, "v")));
    REQUIRE(s.keep(s.next(0, "v")));
  }
  CHECK(*reads == 0);
}

TEST_CASE("a row that cannot be read is not overwritten", "[merged-hints]") {
  MergingStore s;
  REQUIRE(s.keep(s.next(0, "vote")));
  REQUIRE(s.t.a().db().flush_sync());
  const auto failing = std::make_shared<bool>(true);
  s.t.a().machine().disk().fail_when([failing](sim::Operation operation, const std::string&) {
    const bool fails = *failing && operation == sim::Operation::read;
    return fails ? std::optional(ErrorCode::io) : std::nullopt;
  });
  Hint concurrent = s.next(0, "another");
  concurrent.frame.context = concurrent.names;
  REQUIRE(s.keep(concurrent));
  *failing = false;
  s.check_tally(2);
  CHECK(s.values(0) == Values{"vote", "another"});
}

TEST_CASE("hints take no more of a disk than they leave free", "[merged-hints]") {
  MergingStore s;
  s.leave_headroom(40'000);
  Status kept;
  unsigned key = 0;
  while (kept && key < 100) kept = s.keep(s.next(key++, std::string(1000, 'v')));
  REQUIRE_FALSE(kept);
  CHECK(kept.error().code == ErrorCode::busy);
  CHECK((s.reader.bytes() > 10'000 && s.reader.bytes() <= 20'000));
  CHECK(s.statistics.hints_dropped[HintDrop::full].value() == 1);
  s.t.a().put(0, "a client's write");
}

TEST_CASE("references are dropped before the disk refuses writes, and frames stay",
          "[merged-hints]") {
  MergingStore s;
  REQUIRE(s.keep(s.next(0, "vote")));
  REQUIRE(s.keep(s.next(1, "", HintForm::reference)));
  REQUIRE(s.t.a().run(s.store.make_room(s.view)));
  s.check_tally(2);
  s.leave_headroom(20'000);
  REQUIRE(s.t.a().run(s.store.make_room(s.view)));
  s.check_tally(1);
  CHECK(s.values(0) == Values{"vote"});
  CHECK(s.store.dropped(away) == 1);
  CHECK_FALSE(s.keep(s.next(1, "", HintForm::reference)));
  CHECK(s.keep(s.next(2, "vote")));
}

}  // namespace
}  // namespace ouro::kv::hint_store_test
