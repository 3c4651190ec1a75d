// A follower of an in-memory cluster.
#pragma once

#include "backup/log/follower.hpp"
#include "backup/log/log_catalog.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup {

/// Its bucket "b" has a history. A cursor is an index into it.
struct FollowedCluster final : MemoryCluster {
  using MemoryCluster::MemoryCluster;

  /// An empty value deletes the key.
  void change(const std::string& key, const std::string& value, WallTime stamp = 0) {
    if (stamp == 0) stamp = shard_clock();
    highest_stamp = std::max(highest_stamp, stamp);
    stamps.push_back(stamp);
    put("b", key, value);
    auto& records = buckets["b"].records;
    append_change(history.emplace_back(), {stamp, key, value.empty() ? "" : records[hash64(key)]});
    if (value.empty()) records.erase(hash64(key));
  }
  Result<ClusterInfo> info() override {
    Result<ClusterInfo> found = MemoryCluster::info();
    if (found) found->history_buckets = {"b"};
    if (found) found->has_follower = shows_report;
    for (const FollowedRange& range : followed)
      if (found && shows_report)
        found->followed[range.bucket.name] = {range.bucket.generation,
                                              range.earliest == 0 ? 0 : range.latest};
    return found;
  }
  Result<ChangePage> changes(const BucketGeneration&, const std::string& since) override {
    std::size_t next = history.size();
    if (since.starts_with('@'))
      while (next > 0 && stamps.at(next - 1) >= std::stoull(since.substr(1))) --next;
    else if (since != "now")
      next = std::stoul(since);
    if (next < trimmed) return Error{ErrorCode::stale_epoch, "trimmed"};
    const WallTime now = environment.true_time();
    const WallTime resolved = buckets["b"].era != 0 ? shard_clock() : now + clock_ahead;
    ChangePage page{std::to_string(history.size()), resolved, highest_stamp, now + clock_ahead,
                    epoch};
    for (; next < history.size(); ++next) page.changes += history[next];
    return page;
  }

  WallTime shard_clock() const {
    return std::max(environment.true_time() + clock_ahead, clock_floor);
  }

  WallTime clock_floor = 0;  ///< Where an earlier error has left the clock of a strong bucket.
  std::vector<std::string> history;
  std::vector<WallTime> stamps;  ///< Of `history`.
  bool shows_report = false;
  std::size_t trimmed = 0;
  WallTime highest_stamp = 0;
};

/// A follower whose bucket has just become restorable.
struct FollowWorld : BackupWorld {
  explicit FollowWorld(bool strong = true, const Keyring* keyring = nullptr) {
    keys = keyring;
    live.era = strong ? 7 : 0;
    live.buckets["b"] = {{}, strong ? R"({"conflict":"strong"})" : R"({"n":3})", 1, live.era};
    live.fill("b", 20, "first");
    following.interval = std::chrono::seconds(1);
    following.base.workers = 1;
    restart();
    step();
    step();
  }

  void restart() {
    follower.reset();
    destination.emplace(store, environment, keys, std::chrono::hours(1));
    reopen();
  }
  /// As after an error, within the same process.
  void reopen() { REQUIRE(follower.emplace(live, *destination, following).open().has_value()); }
  /// Returns the time of the poll, whose contents it remembers.
  WallTime step() {
    environment.wait(std::chrono::seconds(1));
    const WallTime time = environment.true_time();
    past[time] = live.contents();
    REQUIRE(follower->poll().has_value());
    if (follower->wanted_base() != 0) REQUIRE(create_of(live).has_value());
    environment.wait(std::chrono::seconds(1));
    return time;
  }
  static RestoreOptions to(WallTime time) {
    RestoreOptions wanted = replacing();
    wanted.workers = 1;
    wanted.at = time;
    wanted.make_scratch = MemoryScratch::make;
    return wanted;
  }
  /// The target's contents, or the error.
  std::string restored(WallTime time) {
    const auto report = restore(to(time));
    return report ? target.contents() : report.error().message;
  }
  std::vector<TimeRange> ranges() {
    Repository at = repository();
    const auto listed = list_ranges(at, *at.backup_ids());
    std::vector<TimeRange> found;
    for (const RestorableRange& each : *listed) found.push_back(each.range);
    return found;
  }
  std::size_t log_problems() {
    Repository at = repository();
    const std::vector oldest{list_backups(at)->front().summary};
    return verify_logs(at, oldest, 1)->problems.size();
  }

  FollowedCluster live{environment, 3};
  FollowOptions following;
  std::optional<Repository> destination;
  std::optional<Follower> follower;
  std::map<WallTime, std::string> past;
};

}  // namespace ouro::backup
