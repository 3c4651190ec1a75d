// Random runs of `ouro backup follow` while nodes fail, clocks jump, shards split and logs are
// lost.
#include "backup/log/follower.hpp"
#include "backup/log/log_catalog.hpp"
#include "backup/log/point_in_time.hpp"
#include "runtime/coroutine.hpp"
#include "tests/backup/fake_destination.hpp"
#include "tests/node/command_answer.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/node/restore_faults.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <fmt/format.h>

#include <functional>
#include <map>
#include <set>

namespace ouro::node::follow_sim_test {
namespace {

using namespace std::chrono_literals;
using consistency::RestRequest;
using consistency::RestResponse;

enum class Trouble : std::uint8_t { none, dead_member, hung_member, full_disk, dead_follower };

/// The strong bucket "bank" has transfers, and the eventual bucket "notes" one write of each key.
class FollowedRun {
 public:
  explicit FollowedRun(std::uint64_t seed)
      : random_(seed),
        cluster_(seed, {.nodes = 3, .sloppy = is_sloppy_seed(seed)}),
        faults_(cluster_, seed),
        transport_(cluster_),
        api_(command_cluster(
            [this](RestRequest sent) { return send_for_command(std::move(sent)); })) {
    environment_.on_wait = [this] { cluster_.scheduler().run_for(1s); };
    environment_.clock_behind = environment_.true_time() - cluster_.clock().wall();
    await_health();
    must({"PUT", "/v1/buckets/bank", R"({"conflict":"strong","shards":2,"history":3600})"});
    must({"PUT", "/v1/buckets/notes", R"({"history":3600,"pw":2})"});
  }

  void follow_under_faults() {
    follow([this](int step) {
      skew_clock();
      if (step >= 4 && random_.one_in(3)) disturb();
    });
  }

  /// Each clock is wrong in turn, and then all are.
  void follow_with_wrong_clocks(Duration error) {
    cluster_.scheduler().run_for(135s);  // until the time is steady
    follow([this, error](int step) {
      if (step % 4 != 2) return;
      std::vector<NodeId> wrong = cluster_.nodes();
      if (step < 12) wrong = {wrong.at(static_cast<std::size_t>(step / 4))};
      for (const Duration jump : {error, -error}) {
        for (const NodeId node : wrong) cluster_.machine(node).wall().jump(jump);
        for (int second = 0; second < 2; ++second) environment_.wait(1s);
      }
    });
  }

  /// The nodes have no steady time yet, so the error moves the clocks of the shards.
  void follow_with_early_clock_error(Duration error) {
    follow([this, error](int step) {
      if (step != 6) return;
      for (const Duration jump : {error, -error}) {
        for (const NodeId node : cluster_.nodes()) cluster_.machine(node).wall().jump(jump);
        for (int second = 0; second < 2; ++second) environment_.wait(1s);
      }
    });
    cluster_.scheduler().run_for(5min);  // until the shards have reset their clocks
    follow([](int) {});
  }

  void follow(const std::function<void(int step)>& inject_faults) {
    const backup::FollowOptions options{.interval = 2s, .destination = "/log", .base = {1}};
    backup::Follower follower(*api_, repository_, options);
    REQUIRE(follower.open().has_value());
    stopping_ = false;
    const SimTransport::Running one = transport_.start(write()), other = transport_.start(write());
    for (int step = 0; step < 20; ++step) {
      REQUIRE(follower.poll().has_value());
      backup::Repository bases(repository_, environment_);
      if (follower.wanted_base() != 0 || step == 12)
        REQUIRE(backup::create_backup(*api_, bases, options.base).has_value());
      if (step == 4) must({"PATCH", "/v1/buckets/bank", R"({"shards":4})"});
      if (step % 10 == 1) attach_lease(step);
      inject_faults(step);
      environment_.wait(1s);
    }
    stopping_ = true;
    transport_.await(one);
    transport_.await(other);
    await_health();
    REQUIRE(follower.poll().has_value());
    REQUIRE(follower.flush().has_value());
  }

  /// Drops or truncates a bucket while clients write to it.
  void destroy_under_load(const std::string& bucket, const std::string& query, Trouble trouble) {
    const backup::FollowOptions options{.destination = "/log", .base = {1}};
    backup::Follower follower(*api_, repository_, options);
    REQUIRE(follower.open().has_value());
    const SimTransport::Running one = transport_.start(write()), other = transport_.start(write());
    for (int step = 0; step < 5; ++step) {
      REQUIRE(follower.poll().has_value());
      backup::Repository bases(repository_, environment_);
      if (follower.wanted_base() != 0)
        REQUIRE(backup::create_backup(*api_, bases, options.base).has_value());
      skew_clock();
      environment_.wait(1s);
    }
    cause(trouble);
    const SimTransport::Running removal = transport_.start(remove_bucket(bucket + query));
    while (!removal->has_value()) {
      if (trouble != Trouble::dead_follower) REQUIRE(follower.poll().has_value());
      cluster_.scheduler().run_for(follower.is_awaited() ? 250ms : 2000ms);
    }
    stopping_ = true;
    transport_.await(one);
    transport_.await(other);
    CHECK(cluster_.state(cluster_.nodes().front())->restores.empty());  // they fail backups
    INFO(environment_.notices);
    // Beside a hung member, the node must either save all writes or refuse.
    if (trouble != Trouble::hung_member) {
      CHECK(refused_ == (trouble == Trouble::dead_follower));
      CHECK(warned_ == refused_);
    }
    if (warned_) return;
    if (trouble == Trouble::full_disk) must({"GET", "/v1/kv/notes?values=true&timeout=1500"});
    const std::map<std::string, long> saved = read_at(bucket, backup::latest_time).values;
    for (const auto& [key, times] : writes_[bucket])
      if (times.acknowledged != 0 && !saved.contains(key))
        must({"GET", fmt::format("/v1/kv/{}/{}", bucket, key)});
  }

  /// As if the node that runs a drop had failed.
  void check_abandoned_stop(const std::string& bucket) {
    const std::string target = "/v1/kv/" + bucket + "/k";
    await_health();
    must({"PUT", target, "0"});
    REQUIRE(cluster_.carry_out(any_node(), cluster::HoldBucket{bucket}, 10s).has_value());
    cluster_.scheduler().run_for(1s);
    CHECK(ask({"PUT", target + "?timeout=500", "1"}).status >= 400);
    CHECK(ask({"DELETE", target + "?timeout=500"}).status >= 400);
    CHECK(must({"GET", target}).body == "0");
    CHECK(backup::create_backup(*api_, repository_, {1}).has_value());
    must({"DELETE", target + "?timeout=15000"});
  }

  void overflow_history() {
    must({"PATCH", "/v1/buckets/bank", R"({"history_mib":1})"});
    for (int i = 0; i < 12; ++i) must({"PUT", "/v1/kv/bank/large", large_value()});
    must({"DELETE", "/v1/kv/bank/large"});
    cluster_.scheduler().run_for(15s);
    // A node may still have the trimmed changes in memory.
    for (const NodeId node : cluster_.nodes()) {
      cluster_.kill(node);
      cluster_.start(node);
    }
    await_health();
  }

  /// The bucket is idle, so the survivor has every acknowledged write.
  void recover_by_force() {
    const NodeId survivor = any_node();
    cluster::RecoverShards recover;
    recover.name = "bank";
    recover.era = cluster_.state(survivor)->strong.at("bank").era;
    recover.survivors = {{0, survivor}};
    REQUIRE(cluster_.carry_out(survivor, recover, 20s).has_value());
    REQUIRE(cluster_.wait(
        90s, [&] { return cluster_.state(survivor)->strong.at("bank").shards.front().settled; }));
    await_health();
  }

  /// Each key is written again once it was read, so the backlog always exceeds a page.
  void check_round_under_load() {
    constexpr std::size_t keys = 48;
    must({"PUT", "/v1/buckets/busy", R"({"conflict":"lww","history":3600,"pw":2})"});
    await_health();
    const BucketGeneration bucket{"busy", api_->bucket("busy", false)->info.generation};
    Result<ChangePage> page = api_->changes(bucket, "now");
    REQUIRE(page.has_value());
    for (std::size_t i = 0; i < keys; ++i)
      must({"PUT", fmt::format("/v1/kv/busy/{}", i), large_value()});
    std::set<std::string> seen;
    const auto rewrite = [&](const BackupChange& change) {
      seen.emplace(change.key);
      must({"PUT", fmt::format("/v1/kv/busy/{}", change.key), large_value()});
      return Status();
    };
    std::size_t pages = 0;
    do {
      ++pages;
      REQUIRE(pages < keys);
      page = api_->changes(bucket, page->cursor);
      REQUIRE(page.has_value());
      const Status decoded = for_each_change(page->changes, rewrite);
      REQUIRE(decoded.has_value());
    } while (page->resolved == 0);
    CHECK(pages > 1);
    CHECK(seen.size() == keys);
  }

  void check_random_times(long bank_intervals) {
    const auto ranges = backup::list_ranges(repository_, *repository_.backup_ids());
    INFO(environment_.notices);
    REQUIRE(std::ranges::count(*ranges, "bank", &backup::RestorableRange::bucket) ==
            bank_intervals);
    REQUIRE(ranges->back().bucket == "notes");
    for (const backup::RestorableRange& each : *ranges) {
      CHECK(each.range.to <= cluster_.clock().wall() + clock_error);
      CHECK(check_at(each.bucket, each.range.to) > 0);
      for (int i = 0; i < 50; ++i)
        check_at(each.bucket, each.range.from + random_.below(each.range.to - each.range.from + 1));
    }
  }

 private:
  /// Between the nodes' clocks and the test's.
  static constexpr WallTime clock_error = 500'000;

  struct Write {
    WallTime began = 0;
    WallTime acknowledged = 0;  // 0: never
  };

  struct Restored {
    std::map<std::string, long> values;
    WallTime complete_to = 0;
  };

  /// The first node stays up, and gets all further commands.
  void cause(Trouble trouble) {
    const NodeId victim = cluster_.nodes().at(1 + random_.below(2));
    asks_first_node_ = trouble != Trouble::none;
    if (trouble == Trouble::hung_member) cluster_.machine(victim).pause(60s);
    if (trouble == Trouble::dead_member) cluster_.kill(victim);
    if (trouble == Trouble::full_disk) DiskProbe{cluster_, victim}.leave_free(50'000);
    if (trouble == Trouble::dead_member || trouble == Trouble::full_disk)
      cluster_.scheduler().run_for(8s);
  }

  Task<void> remove_bucket(std::string target) {
    RestRequest request("DELETE", "/v1/buckets/" + target);
    request.timeout = 70s;
    RestResponse response = co_await transport_.send(0, request);
    refused_ = response.status == 409 && response.body.contains("follower");
    if (refused_) {
      request.target += target.contains('?') ? "&discard_unsaved=1" : "?discard_unsaved=1";
      response = co_await transport_.send(0, std::move(request));
    }
    warned_ = response.warnings.contains("follower");
    CAPTURE(response.body);
    CHECK(response.status == 204);
  }

  Restored read_at(const std::string& bucket, WallTime time) {
    const backup::RestoreOptions options{
        .buckets = {bucket}, .workers = 1, .at = time, .make_scratch = backup::MemoryScratch::make};
    backup::PointInTime point(repository_, options);
    backup::RestoreJournal journal;
    const Result<backup::Manifest> manifest = point.open({}, journal);
    REQUIRE(manifest.has_value());
    std::map<std::string, long> values;
    for (const backup::Segment& segment : manifest->buckets.at(0).segments) {
      for (const backup::Chunk& chunk : segment.chunks) {
        const std::string records = repository_.read_chain(chunk, nullptr)->records;
        for (RecordIterator each(records); each.next();)
          values.emplace(each.record().key, std::stol(std::string(each.record().values[0].bytes)));
      }
    }
    return {values, point.points().at(0).complete_to};
  }

  /// Returns the number of keys.
  std::size_t check_at(const std::string& bucket, WallTime time) {
    const auto [values, complete_to] = read_at(bucket, time);
    long total = 0, lost = 0, early = 0;
    for (const auto& [key, value] : values) total += value;
    for (const auto& [key, times] : writes_[bucket]) {
      const bool is_due = times.acknowledged != 0 && times.acknowledged + clock_error < complete_to;
      if (is_due && !values.contains(key)) ++lost;
      if (times.began > time + clock_error && values.contains(key)) ++early;
    }
    CAPTURE(bucket, time, total, lost, early);
    REQUIRE((total == 0 && lost == 0 && early == 0));
    return values.size();
  }

  /// Each write leaves a key of its own with the value 0.
  Task<void> write() {
    while (!stopping_) {
      const std::string bucket = random_.one_in(3) ? "notes" : "bank";
      const std::string key = std::to_string(writes_[bucket].size());
      RestRequest request("PUT", "/v1/kv/notes/" + key, "0");
      if (bucket == "bank") request = RestRequest("POST", "/v1/txn/bank", transfer(key));
      writes_[bucket][key].began = cluster_.clock().wall();
      const RestResponse response = co_await transport_.send(random_.next(), std::move(request));
      if (response.status / 100 == 2) writes_[bucket][key].acknowledged = cluster_.clock().wall();
      co_await transport_.delay(std::chrono::milliseconds(random_.below(100)));
    }
  }

  std::string transfer(const std::string& receipt) {
    const std::uint64_t from = random_.below(8), to = (from + 1 + random_.below(7)) % 8;
    return fmt::format(R"({{"then":[{{"op":"add","key":"a{0}","by":-{2}}},)"
                       R"({{"op":"add","key":"a{1}","by":{2}}},)"
                       R"({{"op":"put","key":"{3}","value":"0"}}]}})",
                       from, to, 1 + random_.below(1000), receipt);
  }

  static std::string large_value() { return std::string(std::size_t{256} << 10, '0'); }

  NodeId any_node() { return cluster_.nodes().at(random_.below(cluster_.nodes().size())); }

  /// A restore that had the leased value would not sum to 0.
  void attach_lease(int step) {
    await_health();
    const std::string target = fmt::format("/v1/kv/bank/leased{}", step);
    must({"PUT", target, "0"});
    const RestResponse granted = must({"POST", "/v1/leases/bank", R"({"ttl":10})"});
    RestRequest put("PUT", target, "1");
    put.fields.emplace_back("Ouro-Lease", nlohmann::json::parse(granted.body).value("lease", ""));
    must(put);
  }

  /// Stays within `clock_error`.
  void skew_clock() {
    const NodeId node = any_node();
    const Duration skew = std::chrono::milliseconds(random_.below(601)) - 300ms;
    cluster_.machine(node).wall().jump(skew - std::exchange(skews_[node], skew));
  }

  void disturb() {
    const NodeId node = any_node();
    if (random_.one_in(2)) return cluster_.network().stall(node, 2s);
    cluster_.kill(node);
    cluster_.start(node);
  }

  void await_health() {
    REQUIRE(cluster_.wait(90s, [this] { return faults_.unhealthy().empty(); }));
    cluster_.scheduler().run_for(4s);
  }

  RestResponse ask(RestRequest request) {
    request.timeout = 70s;
    return transport_.ask(asks_first_node_ ? 0 : random_.next(), std::move(request));
  }

  RestResponse must(const RestRequest& request) {
    RestResponse response = ask(request);
    CAPTURE(request.target, response.body);
    REQUIRE(response.status / 100 == 2);
    return response;
  }

  Result<client::Answer> send_for_command(RestRequest request) {
    return command_answer(ask(std::move(request)));
  }

  SeededRandom random_;
  SimCluster cluster_;
  RestoreFaults faults_;
  SimTransport transport_;
  backup::FakeEnvironment environment_;
  backup::MemoryStore store_{environment_};
  backup::Repository repository_{store_, environment_, nullptr, 3600s};
  std::unique_ptr<backup::Cluster> api_;
  bool stopping_ = false;
  bool asks_first_node_ = false;
  bool refused_ = false, warned_ = false;  // that the log may lack the last writes
  std::map<NodeId, Duration> skews_;
  std::map<std::string, std::map<std::string, Write>> writes_;  // by bucket and key
};

TEST_CASE("every restorable time has whole transactions and the writes before it", "[follow]") {
  for (const std::uint64_t seed : Seeds(4, 2)) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    FollowedRun run(seed);
    run.follow_under_faults();
    run.check_random_times(1);
  }
}

TEST_CASE("tolerated clock errors move no write across a restorable time", "[follow]") {
  for (const std::uint64_t seed : Seeds(4, 2)) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    FollowedRun run(seed);
    run.follow_with_wrong_clocks(seed % 2 == 0 ? 1h : -1h);
    run.check_random_times(1);
  }
}

TEST_CASE("a clock error soon after a start leaves a gap, and no wrong time", "[follow]") {
  for (const std::uint64_t seed : Seeds(4, 2)) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    FollowedRun run(seed);
    run.follow_with_early_clock_error(seed % 2 == 0 ? Duration(2h) : Duration(40s));
    run.check_random_times(2);
  }
}

TEST_CASE("a drop or a truncation succeeds, and first lets the follower save all", "[follow]") {
  for (const std::uint64_t seed : Seeds(15, 5)) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    FollowedRun(seed).destroy_under_load(seed % 3 == 0 ? "bank" : "notes",
                                         seed % 3 == 1 ? "?keep=properties" : "",
                                         static_cast<Trouble>(seed % 5));
  }
}

TEST_CASE("a write stop allows reads and backups, and expires", "[follow]") {
  FollowedRun run(1);
  for (const char* const bucket : {"bank", "notes"}) run.check_abandoned_stop(bucket);
}

TEST_CASE("trimming and a forced recovery each leave a gap between intervals", "[follow]") {
  for (const std::uint64_t seed : Seeds(1, 1)) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    FollowedRun run(seed);
    run.follow_under_faults();
    run.recover_by_force();
    run.follow_under_faults();
    run.overflow_history();
    run.follow_under_faults();
    run.check_random_times(3);
  }
}

TEST_CASE("a round of an eventual bucket ends although no page catches up", "[follow]") {
  FollowedRun(1).check_round_under_load();
}

}  // namespace
}  // namespace ouro::node::follow_sim_test
