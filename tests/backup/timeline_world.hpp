// A cluster with several followed buckets, and the commands of its operator.
#pragma once

#include "backup/log/follower.hpp"
#include "backup/log/log_catalog.hpp"
#include "backup/operations/restore_missing.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

#include <optional>
#include <tuple>

namespace ouro::backup {

using Records = std::map<std::uint64_t, std::string>;

/// Each generation of a bucket that sets `history` has its own changes. A cursor is their count.
struct TimelineCluster final : MemoryCluster {
  using MemoryCluster::MemoryCluster;

  struct Feed {
    Records seen{};
    std::vector<std::string> changes{};
    std::size_t trimmed = 0;  ///< Cursors before it are lost.
  };

  Feed& feed_of(const std::string& name) {
    return feeds[{founding, name, buckets[name].generation}];
  }
  bool has_history(const std::string& name) { return buckets[name].properties.contains("history"); }
  /// Dates all that has changed since the last call, by a client or by a restore.
  void commit() {
    for (const auto& [name, bucket] : buckets) {
      Feed& feed = feed_of(name);
      Records all = bucket.records;
      all.insert(feed.seen.begin(), feed.seen.end());
      for (const auto& [token, record] : all) {
        const std::string now = bucket.records.contains(token) ? record : "";
        if (RecordIterator each(record); now != feed.seen[token] && each.next())
          append_change(feed.changes.emplace_back(),
                        {environment.true_time() + clock_ahead, each.record().key, now});
      }
      feed.seen = bucket.records;
    }
  }
  void truncate(const std::string& name) {
    buckets[name].records.clear();
    ++buckets[name].generation;
  }
  /// No cursor reaches the bucket's present keys, which no change explains.
  void break_history(const std::string& name) {
    Feed& feed = feed_of(name);
    feed.seen = buckets[name].records;
    feed.changes.emplace_back();
    feed.trimmed = feed.changes.size();
  }
  /// A forced recovery of a strong bucket, or else a loss of nodes, leaves only the first keys.
  void lose(const std::string& name, std::size_t kept, bool breaks_history = true) {
    Records& records = buckets[name].records;
    while (records.size() > kept) records.erase(std::prev(records.end()));
    losses.push_back({environment.true_time() + clock_ahead, buckets[name].era != 0 ? name : ""});
    feed_of(name).seen = records;
    if (breaks_history) break_history(name);
  }

  /// A copy of all data directories.
  struct Volumes {
    std::map<std::string, Bucket> buckets{};
    std::vector<RecordedLoss> losses{};
  };
  Volumes copy_volumes() const { return {buckets, losses}; }
  void restore_volumes(const Volumes& copy) {
    buckets = copy.buckets;
    losses = copy.losses;
    for (auto& [life, feed] : feeds)
      feed = {{}, std::vector<std::string>(feed.changes.size() + 1), feed.changes.size() + 1};
    for (const auto& [name, bucket] : buckets) break_history(name);
  }

  Result<ClusterInfo> info() override {
    Result<ClusterInfo> found = MemoryCluster::info();
    for (const auto& [name, bucket] : buckets)
      if (found && has_history(name)) found->history_buckets.push_back(name);
    if (found) found->losses = losses;
    return found;
  }
  Result<BucketState> bucket(const std::string& name, bool check_empty) override {
    Result<BucketState> state = MemoryCluster::bucket(name, check_empty);
    if (state && converted.contains({name, state->info.generation}))
      state->info.converted_from = state->info.generation - 1;
    return state;
  }
  Result<ChangePage> changes(const BucketGeneration& of, const std::string& since) override {
    if (!has_history(of.name) || buckets[of.name].generation != of.generation)
      return Error{ErrorCode::stale_epoch, "dropped or truncated"};
    const std::vector<std::string>& all = feed_of(of.name).changes;
    if (since != "now" && std::stoul(since) < feed_of(of.name).trimmed)
      return Error{ErrorCode::stale_epoch, "trimmed"};
    const WallTime now = environment.true_time() + clock_ahead;
    ChangePage page{std::to_string(all.size()), now, now, now, epoch};
    for (std::size_t i = since == "now" ? all.size() : std::stoul(since); i < all.size(); ++i)
      page.changes += all[i];
    return page;
  }

  std::map<std::tuple<std::uint64_t, std::string, std::uint64_t>, Feed> feeds;
  std::set<std::pair<std::string, std::uint64_t>> converted;  ///< Names and new generations.
  std::vector<RecordedLoss> losses;
};

/// "carts" and "orders" are followed, and "photos" is not. Each has eight keys.
struct TimelineWorld : BackupWorld {
  explicit TimelineWorld(bool encrypted = false) {
    if (encrypted) keys = &keyring;
    live.page_keys = 100;
    sizes = {2000, 2000, 9000, 0};
    following.interval = std::chrono::seconds(1);
    following.base = {1, false, false, sizes};
    for (const char* const name : {"carts", "orders", "photos"}) {
      deploy(name);
      live.fill(name, 8, "first");
    }
    start_follower();
  }

  /// Configures the bucket as its application does.
  void deploy(const std::string& name) {
    const char* const properties =
        name == "orders" ? R"({"conflict":"strong","history":9})" : R"({"history":9})";
    if (name != "photos") REQUIRE(live.configure(name, properties).has_value());
  }
  void start_follower() {
    follower.reset();
    destination.emplace(store, environment, keys, std::chrono::hours(24));
    REQUIRE(follower.emplace(live, *destination, following).open().has_value());
  }
  void rebuild() {
    live.wipe();
    live.converted.clear();
    live.losses.clear();
    if (follower) start_follower();
  }
  /// Lets a running follower save everything. Returns the time of its last poll.
  WallTime settle() {
    live.commit();
    WallTime time = 0;
    for (int poll = 0; poll < 3; ++poll) {
      environment.wait(std::chrono::seconds(1));
      time = environment.true_time();
      if (!follower) continue;
      REQUIRE(follower->poll().has_value());
      CreateOptions options = following.base;
      options.base_of = follower->buckets_without_base();
      Repository to = repository();
      if (poll == 1 && !options.base_of.empty())
        REQUIRE(create_backup(live, to, options).has_value());
    }
    environment.wait(std::chrono::seconds(1));
    return time;
  }
  void nightly() { REQUIRE(create_of(live).has_value()); }
  /// Without the key, as the timer does.
  PruneReport prune_all(std::size_t keep, std::uint64_t within_seconds = 0) {
    const Keyring* const given = std::exchange(keys, nullptr);
    const auto report =
        prune_with({.keep = keep, .keep_within_seconds = within_seconds, .all_clusters = true});
    keys = given;
    REQUIRE(report.has_value());
    return *report;
  }

  /// The options of a restore. An empty bucket stands for all.
  static RestoreOptions recipe(const std::string& bucket, std::optional<WallTime> at = {},
                               const std::string& backup = "") {
    RestoreOptions options = replacing();
    if (!bucket.empty()) options.buckets = {bucket};
    options.workers = 1;
    options.at = at;
    options.backup = backup;
    options.make_scratch = MemoryScratch::make;
    return options;
  }
  /// Restores into the live cluster.
  Result<RestoreReport> run(const RestoreOptions& options, bool only_missing = false) {
    environment.notices.clear();
    Repository from = repository();
    return (only_missing ? restore_missing : restore_backup)(live, from, options);
  }
  enum class Attempt : std::uint8_t { rejected, finished, abandoned };
  /// Interrupts a restore if it gets to that step of the cluster, and abandons it.
  Attempt abandon(const RestoreOptions& options, const std::string& at) {
    bool reached = false;
    environment.fault = [&](const std::string& step) {
      reached = reached || step == at;
      return step == at ? Status(interruption()) : Status();
    };
    const bool finished = run(options).has_value();
    heal();
    live.locks.clear();
    for (const std::string& journal : store.names("restores/")) store.objects.erase(journal);
    return reached ? Attempt::abandoned : finished ? Attempt::finished : Attempt::rejected;
  }
  bool said(const std::string& text) const { return environment.notices.contains(text); }
  std::vector<std::string> ids() { return *repository().backup_ids(); }
  std::vector<RestorableRange> ranges() {
    Repository at = repository();
    return *list_ranges(at, ids());
  }

  const Keyring keyring = *Keyring::parse(generate_key_file(environment));
  TimelineCluster live{environment, 3};
  FollowOptions following;
  std::optional<Repository> destination;
  std::optional<Follower> follower;
};

}  // namespace ouro::backup
