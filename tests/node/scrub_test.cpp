// The schedule and pace of the scrubs, and what they do with what they find.
#include "node/scrub/scrub.hpp"
#include "engine/scrub_cursor.hpp"
#include "node/scrub/disk_scrub.hpp"
#include "runtime/coroutine.hpp"
#include "sim/machine.hpp"
#include "sim/run.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/support/catch.hpp"

#include <memory>
#include <string>
#include <utility>

namespace ouro::node::scrub_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t rate = 1 << 20;

/// A database of some megabytes on a simulated machine, and the scrub that reads it.
class Fixture {
 public:
  Fixture() : network_(scheduler_, 2), machine_(scheduler_, network_, NodeId(1), 3) {
    sim::SimWorld& world = machine_.boot();
    for (auto* lane : {&work_, &scrub_lane_}) *lane = world.make_lane("lane");
    engine::Options options;
    options.directory = "/db";
    options.tables = {{"t", false}, {"u", false}};
    options.memtable_bytes = 1 << 20;
    options.compress = false;
    auto opened = engine::Db::open(options, world.files(), {*work_, *work_, *work_});
    REQUIRE(opened);
    db_ = std::move(*opened);
    for (int i = 0; i < 40; ++i) {
      engine::Batch batch;
      batch.put(static_cast<engine::TableId>(i % 2), "key" + std::to_string(i),
                std::string(100'000, 'v'));
      REQUIRE(db_->commit_sync(std::move(batch), engine::Durability::os));
    }
    REQUIRE(db_->compact_sync());
    scheduler_.run_for(1s);
  }

  ~Fixture() {
    machine_.kill();
    db_.reset();
  }

  void start(std::size_t bytes_per_second) {
    Loop& loop = machine_.world().loop(0);
    const auto turn = [this, &loop](std::size_t) {
      return sleep_until(loop.clock(), loop.clock().now() + before_turn);
    };
    files_ = std::make_unique<DiskScrub>(
        DiskScrub::Parts{{{"db", *db_}}, *scrub_lane_, turn, bytes_per_second});
    scrub_ = std::make_unique<Scrub>(Scrub::Parts{"scrub", *files_, loop, *db_, 0, times});
    scrub_->start();
  }
  /// Keeps only what the scrub has stored.
  void restart(std::size_t bytes_per_second) {
    REQUIRE(close(1s));
    run_for(1s);
    engine::seek_scrub(*db_, {});
    start(bytes_per_second);
  }
  Scrub& scrub() { return *scrub_; }
  bool close(Duration limit) {
    return sim::run(scheduler_, machine_.world().life(), scrub_->close(), limit);
  }
  void run_for(Duration time) { scheduler_.run_for(time); }
  engine::Stats stats() const { return db_->stats(); }
  sim::FileSystem& disk() { return machine_.disk(); }

  Duration before_turn{};  ///< That clients have the disk for themselves before each piece.
  ScrubTimes times{.first_round = {}, .after_startup = {}};

 private:
  sim::Scheduler scheduler_{1};
  sim::Network network_;
  sim::Machine machine_;
  // In the reverse of the order in which they have to go.
  std::unique_ptr<Lane> work_, scrub_lane_;
  std::unique_ptr<DiskScrub> files_;
  std::unique_ptr<Scrub> scrub_;
  std::unique_ptr<engine::Db> db_;
};

TEST_CASE("a scrub reads as fast as it may and no faster", "[scrub]") {
  Fixture f;
  f.start(rate);
  f.run_for(2s);
  CHECK(f.stats().scrubbed_bytes > rate);
  CHECK(f.stats().scrubbed_bytes < 3 * rate);
  CHECK(f.stats().scrub_rounds == 0);
}

TEST_CASE("a scrub waits for its turn, however fast it might be", "[scrub]") {
  Fixture f;
  f.before_turn = 1s;
  f.start(1000 * rate);
  f.run_for(5500ms);
  CHECK(f.stats().scrubbed_bytes > 0);
  CHECK(f.stats().scrubbed_bytes < 2 * rate);
}

TEST_CASE("a scrub runs after an hour and then weekly, whatever restarts there are", "[scrub]") {
  Fixture f;
  f.times = {};
  f.start(rate);
  f.run_for(30min);
  f.restart(rate);
  f.run_for(29min);
  CHECK(f.stats().scrubbed_bytes == 0);
  f.run_for(2min);
  CHECK(f.stats().scrub_rounds == 1);
  f.run_for(80h);
  f.restart(rate);
  f.run_for(87h);
  CHECK(f.stats().scrubbed_bytes == f.stats().table_bytes);
  f.run_for(1h);
  CHECK(f.stats().scrub_rounds == 2);
}

TEST_CASE("a paused scrub stays paused after a restart, and resumes at its file", "[scrub]") {
  Fixture f;
  f.start(rate);
  f.run_for(2500ms);
  f.scrub().set_paused(true);
  f.restart(rate);
  const std::uint64_t read = f.stats().scrubbed_bytes;
  f.run_for(1h);
  CHECK(f.stats().scrubbed_bytes == read);
  f.scrub().set_paused(false);
  f.run_for(30s);
  CHECK(f.stats().scrub_rounds == 1);
  CHECK(f.stats().scrubbed_bytes >= f.stats().table_bytes);
  CHECK(f.stats().scrubbed_bytes - read < f.stats().table_bytes * 2 / 3);
}

TEST_CASE("a scrub without a period runs only by hand, each time from the start", "[scrub]") {
  Fixture f;
  f.times.period = {};
  f.start(rate);
  f.run_for(2h);
  CHECK(f.stats().scrubbed_bytes == 0);
  f.scrub().start_round();
  f.run_for(1s);
  const std::uint64_t read = f.stats().scrubbed_bytes;
  f.scrub().start_round();
  f.run_for(2h);
  CHECK(f.stats().scrub_rounds == 1);
  CHECK(f.stats().scrubbed_bytes >= read + f.stats().table_bytes);
}

TEST_CASE("the record of a scrub keeps its format, and a time in the future is ignored",
          "[scrub]") {
  ScrubRecord record{true, false, true, 2, 3, 4, {5, 6, 7}, 8, 9};
  const std::string row{1, 1, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9};
  CHECK(encode_scrub_record(record) == row);
  CHECK((*decode_scrub_record(row) == record));
  CHECK_FALSE(decode_scrub_record(row.substr(0, 11)).has_value());
  record.begin_round(1'000'000, false);
  record.clamp(10);
  CHECK(record.next_start({.period = 5us}) == WallTime{15});
}

TEST_CASE("the replica scrub waits for its round, and retries arcs whose owner was down",
          "[scrub]") {
  constexpr NodeId n1{1}, n3{3};
  SimCluster cluster(4, {.loops = 2, .configure = [](NodeId, NodeConfig& config) {
                           config.scrub.between_arcs = 2s;
                         }});
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  const DiskProbe probe{cluster, n1};
  const auto is_running = [&] { return probe.says("/v1/scrub?node=n1", "running"); };
  cluster.scheduler().run_for(70s);
  cluster.kill(n3);
  cluster.scheduler().run_for(5s);
  probe.start_scrub();
  cluster.scheduler().run_for(10s);
  CHECK(is_running());
  CHECK(probe.says("/v1/anti-entropy?node=n1", R"("rounds_total":0,"arcs_total":0)"));
  CHECK_FALSE(probe.says("/v1/scrub?node=n1", R"("skipped":0}])"));
  cluster.start(n3);
  REQUIRE(cluster.wait(1min, [&] { return !is_running(); }));
  CHECK(probe.says("/v1/scrub?node=n1", R"("findings":0,"skipped":0}])"));

  // All arcs wait together for an owner that stays down.
  cluster.kill(n3);
  cluster.scheduler().run_for(10s);
  probe.start_scrub();
  cluster.scheduler().run_for(50s);
  CHECK_FALSE(is_running());
}

TEST_CASE("a scrub finds what rots while the database is open", "[scrub]") {
  Fixture f;
  for (const std::string& name : *f.disk().list("/db"))
    if (name.ends_with(".sst")) f.disk().flip("/db/" + name, 5000);
  f.start(rate);
  f.run_for(30s);
  CHECK(f.stats().scrub_damage > 0);
  CHECK(f.stats().scrub_rounds == 1);
  CHECK(f.scrub().status().findings == f.stats().scrub_damage);
  f.restart(rate);  // which forgets the damaged files
  f.run_for(30s);
  CHECK(f.stats().scrub_rounds == 2);
}

TEST_CASE("a scrub at rest or at work ends when it is told to", "[scrub]") {
  for (const Duration time : {Duration(500ms), Duration(30s)}) {
    Fixture f;
    f.start(rate);
    f.run_for(time);
    REQUIRE(f.close(1s));
    const std::uint64_t read = f.stats().scrubbed_bytes;
    f.run_for(2h);
    CHECK(f.stats().scrubbed_bytes == read);
  }
}

TEST_CASE("a scrub that was switched off reads nothing", "[scrub]") {
  Fixture f;
  f.start(0);
  f.run_for(2h);
  CHECK(f.stats().scrubbed_bytes == 0);
}

}  // namespace
}  // namespace ouro::node::scrub_test
