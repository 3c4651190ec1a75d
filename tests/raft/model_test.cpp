// Random histories of Raft cores: whatever is lost, late, cut off or crashed, the properties of
// figure 3.2 of the dissertation hold, reads see what was committed, and healing helps.
#include "tests/raft/fake_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <exception>
#include <iostream>
#include <string>

namespace ouro::raft::model_test {
namespace {

struct Totals {
  std::size_t commits = 0, reads = 0, elections = 0, snapshots = 0, changes = 0, forgotten = 0;
};

// Everything about the history, its weather too, follows from the seed. Returns what went wrong.
std::string play(std::uint64_t seed, Totals& totals) {
  SeededRandom shape(seed);
  constexpr unsigned founders[] = {1, 2, 3, 3, 3, 4, 5};
  const unsigned first = founders[shape.below(std::size(founders))];
  FakeCluster cluster(seed, first, first + static_cast<unsigned>(shape.below(4)));
  Weather weather;
  if (shape.one_in(3)) weather.change = 0;
  if (shape.one_in(3)) weather.compact = 8;
  if (shape.one_in(3)) weather.crash = 60;
  if (shape.one_in(4)) weather.loss = 4;
  if (shape.one_in(4)) weather = {0, 0, 2, 0, 0, 0, 0, 0, 0};
  try {
    for (int part = 0; part < 3; ++part) {
      if (part > 0 && shape.one_in(2)) cluster.forget_one();
      cluster.run(600, weather);
      cluster.heal_and_settle();
    }
  } catch (const std::exception& wrong) {
    return wrong.what();
  }
  totals.commits += cluster.commits();
  totals.reads += cluster.confirmed_reads();
  totals.elections += cluster.elections();
  totals.snapshots += cluster.snapshots_installed();
  totals.changes += cluster.changes_done();
  totals.forgotten += cluster.forgotten();
  return "";
}

TEST_CASE("whatever goes wrong, a group agrees on one log and recovers") {
  Seeds seeds(150);
  Totals totals;
  for (const std::uint64_t seed : seeds) {
    const std::string wrong = play(seed, totals);
    if (!wrong.empty()) seeds.report(seed, {wrong});
  }
  // The test would prove nothing if nothing happened.
  CAPTURE(totals.commits, totals.reads, totals.elections, totals.snapshots, totals.changes);
  CHECK(totals.commits > 0);
  if (!seeds.suffice_for("raft model: every kind of event is frequent", 50)) return;
  const std::uint64_t count = seeds.count();
  CHECK(totals.commits > 100 * count);
  CHECK(totals.reads > 100 * count);
  CHECK(totals.elections > 3 * count);
  CHECK(totals.snapshots > count);
  CHECK(totals.changes > count);
  CHECK(totals.forgotten > count / 4);
  std::cout << count << " histories: " << totals.commits << " commits, " << totals.reads
            << " reads, " << totals.elections << " elections, " << totals.snapshots
            << " snapshots restored, " << totals.changes << " configurations\n";
}

}  // namespace
}  // namespace ouro::raft::model_test
