// Random days of an operator: writes, truncates, drops, rollbacks, rebuilds, a stopped follower,
// backups and prunes. Each recipe of the manual gives the oracle's state, or fails without a
// change. On bad days the cluster also loses data or goes back in time, and files go missing.
#include "tests/backup/timeline_world.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <optional>

namespace ouro::backup::operator_days_test {
namespace {

using namespace std::chrono_literals;

constexpr std::array bucket_names{"carts", "orders", "photos"};

using Outcomes = std::map<std::string, int>;
using LifeKey =
    std::tuple<std::uint64_t, std::string, std::uint64_t>;  // founding, name, generation

/// Buckets of the live cluster at one moment.
struct Observed {
  std::uint64_t founding = 0;
  WallTime time = 0;
  std::map<std::string, MemoryCluster::Bucket> buckets{};
  std::string backup{};  // that has them; empty for the log
  bool whole = false;
  std::map<std::string, Records> owed{};  // see Days::owed_

  LifeKey life(const std::string& name) const {
    return {founding, name, buckets.at(name).generation};
  }
};

class Days {
 public:
  Days(std::uint64_t seed, Outcomes& outcomes)
      : random_(seed), outcomes_(outcomes), world_(seed % 3 == 0) {
    for (const auto& [name, bucket] : live_.buckets) owed_[name] = bucket.records;
    settle();
  }

  void step() {
    const std::string name = bucket_names.at(random_.below(bucket_names.size()));
    const std::uint64_t choice = random_.below(24);
    draws_ += " " + name + ":" + std::to_string(choice);
    if (choice < 2) live_.truncate(name);
    if (choice == 2) REQUIRE(live_.drop(name, false).has_value());
    if (choice <= 2) forgive(name);
    if (choice == 3 && random_.one_in(2)) rebuild();
    if (choice == 4) world_.follower.reset();
    if (choice == 5 || choice == 6) world_.start_follower();
    if (choice == 7 || choice == 8) nightly();
    if (choice == 9 || choice == 10) prune();
    if (choice >= 11 && choice < 14) restore_to_moment(name);
    if (choice >= 14 && choice < 20) restore_default(random_.one_in(3) ? "" : name);
    world_.environment.wait(1s);
    if (random_.one_in(2)) deploy(name);
    for (std::uint64_t left = random_.below(8); left > 0; --left) write();
    settle();
    if (random_.one_in(5)) world_.environment.wait(10min);
  }

  /// `is_severe` adds the faults after which the destination's newest state is not known exactly.
  void draw_fault(bool is_severe) {
    const std::string name = bucket_names.at(random_.below(bucket_names.size()));
    const std::uint64_t choice = random_.below(is_severe ? 24 : 18);
    draws_ += " " + name + ":fault" + std::to_string(choice);
    if (choice < 2) live_.lose(name, random_.below(10));
    if (choice == 2) live_.break_history(name);
    if (choice == 3) volumes_ = live_.copy_volumes();
    if (choice == 4 && volumes_) restore_volumes();
    if (choice == 5) abandon_restore(name);
    if (choice == 18) live_.lose(name, random_.below(10), false);
    if (choice == 19) lose_file();
    if (choice == 20) misdate();
    if (choice >= 18 && choice <= 20) is_exact_ = false;
    settle();
    if (choice < 6 || random_.one_in(4)) restore_default(name);
    world_.environment.wait(1s);
    settle();
  }

 private:
  void rebuild() {
    world_.rebuild();
    volumes_.reset();
    for (const char* const name : bucket_names) forgive(name);
  }

  /// The operator has chosen the bucket's present keys.
  void forgive(const std::string& name) { owed_[name] = live_.buckets[name].records; }

  /// What a rollback has undone is owed only until `backup create` confirms it.
  void restore_volumes() {
    live_.restore_volumes(*volumes_);
    rolled_back_ = has_rolled_back_ = true;
    ++outcomes_["volumes restored"];
  }

  void abandon_restore(const std::string& name) {
    using enum TimelineWorld::Attempt;
    const auto attempt =
        world_.abandon(TimelineWorld::recipe(name, {}, world_.ids().back()), "write " + name);
    if (attempt == abandoned) ++outcomes_["restore abandoned"];
    if (attempt != finished) return;
    forgive(name);
    meant_.emplace(live_.founding, name, live_.buckets[name].generation);
  }

  /// A bucket that becomes strong is emptied.
  void deploy(const std::string& name) {
    const std::uint64_t generation = live_.buckets[name].generation;
    world_.deploy(name);
    if (live_.buckets[name].generation != generation) forgive(name);
  }

  void lose_file() {
    constexpr std::array folders{"manifests/", "log/", "lineage/"};
    const std::vector<std::string> names = world_.store.names(folders.at(random_.below(3)));
    if (names.size() < 2) return;
    const std::string& name =
        names[names.size() - 1 - random_.below(std::min<std::size_t>(names.size(), 6))];
    world_.store.objects.erase(name);
    std::erase_if(saved_, [&](const Observed& each) { return manifest_name(each.backup) == name; });
    ++outcomes_["file lost"];
  }

  /// All clocks are a day ahead for some seconds.
  void misdate() {
    live_.clock_ahead = 86'400'000'000;
    write();
    settle();
    if (random_.one_in(3)) nightly();
    live_.clock_ahead = 0;
    ++outcomes_["clock error"];
  }

  void write() {
    const std::string name = bucket_names.at(random_.below(bucket_names.size()));
    const std::string key = "key" + std::to_string(random_.below(10));
    live_.put(name, key, std::to_string(random_.next()));
    owed_[name][hash64(key)] = live_.buckets[name].records[hash64(key)];
    if (!random_.one_in(5)) return;
    live_.buckets[name].records.erase(hash64(key));
    owed_[name].erase(hash64(key));
  }

  void note_backup(bool by_follower) {
    const Manifest manifest =
        *world_.repository().read_manifest(manifest_name(world_.ids().back()));
    Observed saved{live_.founding,
                   manifest.summary.started,
                   {},
                   manifest.summary.id,
                   !manifest.summary.is_partial_base(),
                   owed_};
    for (const BucketBackup& bucket : manifest.buckets) {
      saved.buckets[bucket.info.name] = live_.buckets[bucket.info.name];
      if (!by_follower) meant_.insert(saved.life(bucket.info.name));
    }
    if (!saved.whole) ++outcomes_["partial base"];
    saved_.push_back(std::move(saved));
  }

  void nightly() {
    world_.nightly();
    if (std::exchange(rolled_back_, false))
      for (const char* const name : bucket_names) forgive(name);
    note_backup(false);
  }

  void settle() {
    const std::size_t backups = world_.ids().size();
    Observed now{live_.founding, world_.settle(), live_.buckets};
    now.owed = owed_;
    if (world_.ids().size() > backups) note_backup(true);
    std::erase_if(now.buckets, [&](const auto& entry) { return !live_.has_history(entry.first); });
    moments_.push_back(now);
    if (world_.follower) saved_.push_back(now);
  }

  static bool is_listed(const std::vector<RestorableRange>& ranges, const std::string& name,
                        WallTime time) {
    return std::ranges::any_of(ranges, [&](const RestorableRange& each) {
      return each.bucket == name && each.range.from <= time && time <= each.range.to;
    });
  }

  void prune() {
    const std::uint64_t within =
        random_.one_in(3) ? 0 : 1 + random_.below(random_.one_in(2) ? 60 : 4000);
    const std::vector<RestorableRange> before = world_.ranges();
    const PruneReport report = world_.prune_all(1, within);
    std::erase_if(saved_, [&](const Observed& each) {
      return std::ranges::count(report.deleted, each.backup) > 0;
    });
    if (!report.deleted.empty()) ++outcomes_["pruned"];
    if (!is_exact_) return;
    REQUIRE(world_.problems().empty());
    const std::vector<RestorableRange> after = world_.ranges();
    for (const Observed& moment : moments_)
      for (const auto& [name, bucket] : moment.buckets)
        if (moment.time + within * 1'000'000 >= world_.environment.true_time())
          REQUIRE(is_listed(before, name, moment.time) == is_listed(after, name, moment.time));
  }

  /// The last state that a backup, or also the log, has saved. Null if there is none.
  const Observed* newest(std::uint64_t founding, const std::string& name, bool logged) const {
    for (auto each = saved_.rbegin(); each != saved_.rend(); ++each) {
      if (each->founding != founding || (each->backup.empty() && !logged)) continue;
      if (each->buckets.contains(name)) return &*each;
      if (each->whole && !logged) break;
    }
    return nullptr;
  }

  /// Runs a recipe, and compares every bucket with the oracle. `moment` is null without a time.
  Result<RestoreReport> restore(const RestoreOptions& options, const Observed* moment = nullptr) {
    const bool only_missing = moment != nullptr && random_.one_in(3);
    const std::string contents = live_.contents();
    auto before = live_.buckets;
    Result<RestoreReport> report = world_.run(options, only_missing);
    INFO(world_.environment.notices << draws_);
    if (!report) {
      REQUIRE(live_.contents() == contents);
      return only_missing ? restore(options, moment) : report;
    }
    if (moment == nullptr && options.backup.empty()) check_nothing_is_hidden(options, *report);
    for (const std::string& name : report->buckets)
      if (!only_missing) forgive(name);
    if (!is_exact_) return report;
    for (const std::string& name : report->buckets) {
      CAPTURE(name);
      const Observed* const source =
          moment != nullptr ? moment
                            : newest(report->backup.founding, name, options.at.has_value());
      REQUIRE(source != nullptr);
      if (!only_missing) before[name].records.clear();
      before[name].records.merge(Records(source->buckets.at(name).records));
      if (moment == nullptr && options.backup.empty()) check_not_silent(*source, name);
      if (moment == nullptr && options.at && !source->backup.empty())
        ++outcomes_["latest from a backup"];
      const LifeKey life{live_.founding, name, live_.buckets[name].generation};
      if (life != source->life(name)) meant_.insert(life);
    }
    for (const char* const name : bucket_names) {
      REQUIRE(live_.buckets[name].records == before[name].records);
      if (!options.at && options.buckets.empty() &&
          newest(report->backup.founding, name, false) != nullptr)
        REQUIRE(std::ranges::count(report->buckets, name) == 1);
    }
    return report;
  }

  /// Whether a restore of some backup, or to the end of some interval, brings the record back.
  bool can_give(const std::string& name, const std::string& record) {
    for (const std::string& id : world_.ids())
      for (const std::optional<WallTime> at : {std::optional<WallTime>(), {latest_time}}) {
        world_.target.wipe();
        if (world_.restore(TimelineWorld::recipe(name, at, id)) &&
            world_.target.contents().contains(record))
          return true;
      }
    return false;
  }

  /// A default restore without a warning lacks no owed key that the destination could have given.
  /// It owes what was written before the bucket's last backup, or with --at before the last poll.
  void check_nothing_is_hidden(const RestoreOptions& options, const RestoreReport& report) {
    if (world_.said("recorded a loss")) ++outcomes_["warned of a loss"];
    if (world_.said("gap in its log")) ++outcomes_["warned of a gap"];
    if (world_.said("warning") || report.backup.founding != live_.founding) return;
    for (const std::string name : bucket_names) {
      if (!options.buckets.empty() && options.buckets.front() != name) continue;
      const auto last = std::find_if(saved_.rbegin(), saved_.rend(), [&](const Observed& each) {
        return (options.at || !each.backup.empty()) && (each.whole || each.buckets.contains(name));
      });
      const bool is_restored = std::ranges::count(report.buckets, name) > 0;
      if (options.at && !is_restored) continue;  // it is not followed
      for (const auto& [token, record] : owed_[name]) {
        if (is_restored && live_.buckets[name].records.contains(token)) continue;
        if (last == saved_.rend() || !has_record(last->owed, name, token, record)) continue;
        CAPTURE(name, token, options.at.has_value());
        REQUIRE_FALSE(can_give(name, record));
        ++outcomes_["never saved"];
      }
    }
  }

  static bool has_record(const std::map<std::string, Records>& all, const std::string& name,
                         std::uint64_t token, const std::string& record) {
    return all.contains(name) && all.at(name).contains(token) && all.at(name).at(token) == record;
  }

  /// A life that neither a restore nor `backup create` has touched must not hide an earlier one.
  void check_not_silent(const Observed& source, const std::string& name) {
    if (meant_.contains(source.life(name))) return;
    // After a rollback, an earlier life can have a higher generation.
    const LifeKey end =
        has_rolled_back_ ? LifeKey{source.founding, name, UINT64_MAX} : source.life(name);
    const bool is_new_cluster =
        meant_.lower_bound({source.founding, name, 0}) == meant_.lower_bound(end);
    for (const Observed& earlier : saved_) {
      if (earlier.backup.empty() || !earlier.buckets.contains(name) ||
          earlier.life(name) >= source.life(name))
        continue;
      REQUIRE((earlier.founding == source.founding || !is_new_cluster));
      if (earlier.founding != source.founding) continue;
      REQUIRE(world_.said("warning: bucket " + name + " has"));
      ++outcomes_["warned"];
    }
  }

  /// Exactly the times that a listing shows can be restored.
  void restore_to_moment(const std::string& name) {
    const Observed& moment =
        moments_[moments_.size() - 1 - random_.below(std::min<std::size_t>(moments_.size(), 12))];
    const bool is_polled = std::ranges::count(saved_, moment.time, &Observed::time) > 0;
    if (name != "orders" && !is_polled) return;  // an eventual bucket is exact only at a poll
    const bool listed = is_listed(world_.ranges(), name, moment.time);
    bool restored = restore(TimelineWorld::recipe(name, moment.time), &moment).has_value();
    for (const Observed& base : saved_)
      if (!restored && moment.founding != live_.founding && !base.backup.empty())
        restored =
            restore(TimelineWorld::recipe(name, moment.time, base.backup), &moment).has_value();
    if (is_exact_) REQUIRE(restored == listed);
    ++outcomes_[restored ? "rolled back" : "gap"];
  }

  void restore_default(const std::string& name) {
    RestoreOptions options = TimelineWorld::recipe(name);
    if (name != "photos" && random_.one_in(2)) options.at = latest_time;
    const Result<RestoreReport> report = restore(options);
    if (report) return;
    INFO(report.error().message);
    if (world_.said("recorded a loss")) ++outcomes_["refused after a loss"];
    if (!is_exact_) return;
    if (report.error().code != ErrorCode::invalid_argument) {
      REQUIRE(report.error().code == ErrorCode::not_found);
      if (!options.at || moments_.front().founding == live_.founding)
        REQUIRE(newest(live_.founding, name, false) == nullptr);
      return;
    }
    // The operator names the last backup of the first cluster.
    for (const Observed& each : saved_)
      if (each.founding == moments_.front().founding && !each.backup.empty())
        options.backup = each.backup;
    const bool restored = restore(options).has_value();
    if (newest(moments_.front().founding, name, false) != nullptr) REQUIRE(restored);
    ++outcomes_["chosen after a refusal"];
  }

  SeededRandom random_;
  Outcomes& outcomes_;
  TimelineWorld world_;
  TimelineCluster& live_ = world_.live;
  std::vector<Observed> moments_;  // the followed buckets after each step
  std::vector<Observed> saved_;    // the backups that exist, and the polls; oldest first
  std::set<LifeKey> meant_;        // restored, or saved by `backup create`
  /// The acknowledged writes to the live cluster that its users have not undone, by bucket.
  std::map<std::string, Records> owed_;
  std::optional<TimelineCluster::Volumes> volumes_;
  std::string draws_;         // for the report of a failure
  bool rolled_back_ = false;  // since the last `backup create`
  bool has_rolled_back_ = false;
  bool is_exact_ = true;  // `saved_` is what the destination has
};

TEST_CASE("on any day, a recipe of the manual gives the saved state or changes nothing") {
  constexpr std::uint64_t short_count = 30;
  const Seeds seeds(200, short_count);
  Outcomes outcomes;
  for (const std::uint64_t seed : seeds) {
    Days days(seed, outcomes);
    for (int step = 0; step < 50; ++step) {
      CAPTURE(seed, step);
      days.step();
    }
  }
  if (!seeds.suffice_for("operator's days: every outcome occurs", short_count)) return;
  for (const char* const outcome : {"partial base", "pruned", "latest from a backup", "warned",
                                    "rolled back", "gap", "chosen after a refusal"}) {
    CAPTURE(outcome);
    CHECK(outcomes.contains(outcome));
  }
}

TEST_CASE("on bad days, a default restore without a warning lacks no key that was saved") {
  constexpr std::uint64_t short_count = 100;
  const Seeds seeds(200, short_count);
  Outcomes outcomes;
  for (const std::uint64_t seed : seeds) {
    Days days(seed, outcomes);
    for (int step = 0; step < 30; ++step) {
      CAPTURE(seed, step);
      days.step();
      days.draw_fault(seed % 2 == 0);
    }
  }
  if (!seeds.suffice_for("bad days: every outcome occurs", short_count)) return;
  for (const char* const outcome :
       {"volumes restored", "restore abandoned", "file lost", "clock error", "warned of a loss",
        "warned of a gap", "refused after a loss", "never saved"}) {
    CAPTURE(outcome);
    CHECK(outcomes.contains(outcome));
  }
}

}  // namespace
}  // namespace ouro::backup::operator_days_test
