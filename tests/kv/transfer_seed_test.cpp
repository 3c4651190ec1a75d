// A seeded arc equals a streamed one, and an interrupted seed leaves nothing.
#include "kv/flow/committed.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::transfer_seed_test {
namespace {

using namespace std::chrono_literals;

constexpr unsigned key_count = 10;

struct Seeding : Transfer {
  explicit Seeding(bool watched = false) {
    if (watched) watch_bucket();
    for (unsigned key = 0; key < key_count; ++key) a().put(key, "v" + std::to_string(key));
    j().fence.writes = false;
  }

  Task<Status> seed() { return j().receiver().seed(j().order(source_a)); }

  /// Returns the number of keys that the pull has fetched.
  std::uint64_t catch_up() {
    j().fence.writes = true;
    const Result<Pulled> pulled = j().pull(source_a);
    REQUIRE(pulled);
    CHECK(j().content() == a().content());
    CHECK(j().clock() == a().clock());
    CHECK(j().rows(names_table) == a().rows(names_table));
    return pulled->keys;
  }
};

TEST_CASE("after a seed a pull fetches only what has changed", "[transfer][seed]") {
  Seeding t;
  REQUIRE(t.j().run(t.seed()));
  t.j().power_loss();
  t.j().start();
  t.a().put(1, "sibling", DotSet());
  t.a().remove(2);
  CHECK(t.catch_up() == 2);
  CHECK(t.j().values(1).size() == 2);
}

TEST_CASE("a seed of a watched bucket brings the dot log", "[transfer][seed]") {
  Seeding t(true);
  REQUIRE(t.j().run(t.seed()));
  CHECK(t.j().rows(changes_table) == key_count);
}

TEST_CASE("a seed brings the log's summary, which is discarded with the clock",
          "[transfer][seed]") {
  Seeding t(true);
  LogSummary summary;
  summary.add_logged(t.a().clock(), 1);
  engine::Batch batch;
  add_summary(batch, arc1, summary.encode());
  const auto stored = t.a().run(committed(t.a().db(), std::move(batch), engine::Durability::disk));
  REQUIRE(stored);
  REQUIRE(t.j().run(t.seed()));
  CHECK((read_summary(t.j().db(), arc1, nullptr)->summary == summary));
  REQUIRE(t.j().run(t.j().home().streams().forget_clock(arc1)));
  CHECK(read_summary(t.j().db(), arc1, nullptr)->keys.empty());
}

TEST_CASE("an arc with a leftover is not seeded", "[transfer][seed]") {
  Seeding t;
  t.j().put(50, "only copy");
  const Status seeded = t.j().run(t.seed());
  REQUIRE_FALSE(seeded);
  CHECK(seeded.error().code == ErrorCode::exists);
  CHECK(t.j().values(50) == std::vector<std::string>{"only copy"});
}

TEST_CASE("an arc that may get writes is not seeded", "[transfer][seed]") {
  Seeding t;
  t.j().fence.writes = true;
  CHECK_FALSE(t.j().run(t.seed()));
  CHECK(t.j().home().state().stored_arcs().empty());
}

TEST_CASE("a seed is whole or removed after a crash at any step", "[transfer][seed]") {
  unsigned marked = 0;
  bool ended = false;
  for (unsigned steps = 0; !ended; ++steps)
    for (const bool power : {false, true}) {
      CAPTURE(steps, power);
      REQUIRE(steps < 1000);
      Seeding t;
      const auto seeded = t.j().begin(t.seed());
      for (unsigned step = 0; step < steps; ++step) t.scheduler.step();
      ended = seeded->has_value();
      if (power)
        t.j().power_loss();
      else
        t.j().kill();
      t.j().start();
      if (t.j().home().state().dropping(arc1)) ++marked;
      t.a().remove(2);
      t.catch_up();
    }
  CHECK(marked > 0);
}

TEST_CASE("a seed whose source dies leaves nothing", "[transfer][seed]") {
  Seeding t;
  const auto seeded = t.j().begin(t.seed());
  while (t.a().requests[static_cast<std::uint16_t>(TransferKind::chunk)] < 2) {
    REQUIRE_FALSE(seeded->has_value());
    t.scheduler.step();
  }
  t.a().kill();
  t.scheduler.run_for(3min);
  REQUIRE(seeded->has_value());
  CHECK_FALSE(**seeded);
  CHECK(t.j().home().state().stored_arcs().empty());
  CHECK(t.j().rows(data_table) + t.j().rows(names_table) == 0);
}

}  // namespace
}  // namespace ouro::kv::transfer_seed_test
