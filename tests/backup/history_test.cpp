// Random histories of writes, backups, interruptions, rebuilds, restores and prunes, with clock
// steps, stopped nodes and overlapping restores. A restore that succeeds leaves every selected key
// of its backup in the cluster, and no command destroys newer data or the last backup of a
// cluster's history without permission.
#include "backup/operations/checkpoint.hpp"
#include "backup/operations/restore_plan.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

namespace ouro::backup::history_test {
namespace {

/// Encoded records by bucket and key.
using Keys = std::map<std::pair<std::string, std::string>, std::string>;

struct Totals {
  std::uint64_t restored = 0, resumed = 0, rejected = 0, pruned = 0, patched = 0;
  std::uint64_t warned = 0, overlapped = 0;
};

class History {
 public:
  History(std::uint64_t seed, Totals& totals) : random_(seed), totals_(totals) {
    world_.sizes = {200, 200, 800, 0, 3};
    cluster_.page_keys = 20;
    cluster_.buckets["large"].properties = R"({"w":3})";
    for (int i = 0; i < 100; ++i) write();
  }

  void step() {
    const bool stepped = random_.one_in(12);
    cluster_.time_state = stepped ? TimeState::stepped : TimeState::steady;
    cluster_.clock_ahead = stepped ? WallTime{400} * 86'400'000'000 : 0;
    cluster_.down.assign(random_.one_in(12) ? 1 : 0, "n3");
    world_.environment.notices.clear();
    const std::uint64_t choice = random_.below(20);
    if (choice < 4) return write_some();
    if (choice < 9) return create();
    if (choice < 17) return restore();
    if (choice < 19) return prune();
    wipe();
  }

 private:
  Keys keys() const {
    Keys all;
    for (const auto& [name, bucket] : cluster_.buckets)
      for (const auto& [token, record] : bucket.records)
        if (RecordIterator each(record); each.next())
          all[{name, std::string(each.record().key)}] = record;
    return all;
  }

  void write() {
    const std::string bucket = random_.one_in(4) ? "small" : "large";
    const std::string key = "key" + std::to_string(random_.below(bucket == "small" ? 8 : 100));
    if (random_.one_in(5))
      cluster_.buckets[bucket].records.erase(hash64(key));
    else
      cluster_.put(bucket, key, "value " + std::to_string(random_.next()));
  }

  void write_some() {
    for (std::uint64_t left = random_.one_in(4) ? 60 : 1 + random_.below(4); left > 0; --left)
      write();
  }

  void wipe() {
    cluster_.wipe();
    unfinished_.clear();
  }

  /// In one of three runs the command is killed at some step.
  void maybe_interrupt(std::uint64_t steps) {
    if (!random_.one_in(3)) return;
    world_.environment.fault = [at = random_.below(steps),
                                count = std::uint64_t{0}](const std::string&) mutable {
      return count++ >= at ? interruption() : Status();
    };
  }

  void create() {
    // A resumed backup has the keys of the interrupted run, which this model does not mix.
    const Keys now = keys();
    const std::string checkpoint = checkpoint_name(cluster_.founding);
    const auto bytes_of_checkpoint = [&] {
      const auto found = world_.store.objects.find(checkpoint);
      return found != world_.store.objects.end() ? found->second.bytes : "";
    };
    const std::string before = bytes_of_checkpoint();
    maybe_interrupt(200);
    const auto created = world_.create_of(cluster_, before.empty() || checkpointed_ == now);
    world_.heal();
    if (bytes_of_checkpoint() != before) checkpointed_ = now;
    const std::vector<std::string> names = world_.store.names("manifests/");
    if (created) REQUIRE(names.back() == manifest_name(created->summary.id));
    if (created) REQUIRE(cluster_.clock_ahead == 0);
    if (created && !unfinished_.empty()) {
      REQUIRE(world_.environment.notices.contains(unfinished_));
      ++totals_.warned;
    }
    if (names.empty() || !saved_.try_emplace(names.back(), now).second) return;
    last_[cluster_.founding] = names.back();
    const Manifest manifest = *world_.repository().read_manifest(names.back());
    for (const BucketBackup& bucket : manifest.buckets)
      for (const Segment& segment : bucket.segments)
        for (const Chunk& chunk : segment.chunks) totals_.patched += chunk.patches.size();
  }

  void choose_restore(const std::vector<std::string>& names) {
    options_ = {};
    unfinished_.clear();
    options_.workers = 1;
    const std::string& name = names[random_.below(names.size())];
    if (random_.one_in(2)) options_.backup = name.substr(name.find('/') + 1);
    if (random_.one_in(4)) options_.buckets = {"large"};
    if (random_.one_in(4)) options_.prefix = "key1";
  }

  void restore() {
    const std::vector<std::string> names = world_.store.names("manifests/");
    if (names.empty()) return;
    if (!std::exchange(interrupted_, false)) choose_restore(names);
    bool overlapped = false;
    const bool permitted = random_.one_in(2);
    options_.may_replace = permitted ? replacing().may_replace : nullptr;
    const Keys before = keys();
    if (permitted && !options_.prefix.empty() && random_.one_in(2))
      overlap(names[random_.below(names.size())], overlapped);
    else
      maybe_interrupt(150);
    Repository repository = world_.repository();
    const auto report = restore_backup(cluster_, repository, options_);
    world_.heal();
    cluster_.locks.clear();  // the operator unlocks what a failed run has left
    const Keys after = keys();
    for (const auto& [key, record] : before)
      if (!permitted || !is_selected(key))
        REQUIRE((after.contains(key) && after.at(key) == record));
    if (!report) {
      interrupted_ = report.error().code == ErrorCode::closed;
      totals_.rejected += report.error().code == ErrorCode::exists ? 1 : 0;
      totals_.overlapped += overlapped ? 1 : 0;
      // A run that fails on the way must say so; one that replaces keys must not begin.
      const bool incomplete = report.error().code == ErrorCode::io && !cluster_.down.empty();
      if (!interrupted_ && !overlapped && !incomplete) REQUIRE(after == before);
      if (incomplete && !overlapped) REQUIRE(std::ranges::includes(after, before));
      if (interrupted_ && !overlapped && after != before) note_unfinished();
      return;
    }
    REQUIRE(cluster_.clock_ahead == 0);
    if (!unfinished_.empty()) REQUIRE(report->backup.id == std::exchange(unfinished_, {}));
    REQUIRE(report->problems.empty());
    const Keys& saved = saved_.at(manifest_name(report->backup.id));
    for (const auto& [key, record] : saved)
      if (is_selected(key)) REQUIRE((after.contains(key) && after.at(key) == record));
    for (const auto& [key, record] : after)
      if (is_selected(key) && std::ranges::count(report->buckets, key.first) > 0)
        REQUIRE(saved.contains(key));
    ++(report->resumed ? totals_.resumed : totals_.restored);
  }

  /// Another restore of the same keys runs after the first write of the next one.
  void overlap(const std::string& manifest, bool& overlapped) {
    unfinished_.clear();
    RestoreOptions other = options_;
    other.backup = manifest.substr(manifest.find('/') + 1);
    world_.environment.fault = [this, other, &overlapped](const std::string& step) {
      if (!step.starts_with("after write") || std::exchange(overlapped, true)) return Status();
      Repository repository = world_.repository();
      static_cast<void>(restore_backup(cluster_, repository, other));
      return Status();
    };
  }

  /// A restore that has changed keys has a journal, unless it was interrupted while deleting that.
  void note_unfinished() {
    const auto journal = world_.store.objects.find(
        journal_name(cluster_.founding, options_.buckets, "", options_.prefix));
    const bool found = journal != world_.store.objects.end();
    unfinished_ = found ? open_journal(journal->second.bytes)->backup : "";
  }

  bool is_selected(const Keys::key_type& key) const {
    return (options_.buckets.empty() || options_.buckets.front() == key.first) &&
           key.second.starts_with(options_.prefix);
  }

  void prune() {
    if (last_.empty()) return;
    maybe_interrupt(100);
    const auto report = world_.prune_with({.keep = 1 + random_.below(2), .all_clusters = true});
    world_.heal();
    if (report) totals_.pruned += report->deleted.size();
    for (const auto& [founding, name] : last_) REQUIRE(world_.store.objects.contains(name));
    if (!unfinished_.empty()) REQUIRE(world_.store.objects.contains(manifest_name(unfinished_)));
    REQUIRE(world_.problems().empty());
  }

  SeededRandom random_;
  Totals& totals_;
  BackupWorld world_;
  MemoryCluster& cluster_ = world_.target;
  std::map<std::string, Keys> saved_;          // by manifest name
  std::map<std::uint64_t, std::string> last_;  // manifest names by founding id
  Keys checkpointed_;
  RestoreOptions options_;  // of the latest restore, which is repeated if it was interrupted
  bool interrupted_ = false;
  std::string unfinished_;  // the backup of that restore, if it has changed keys
};

TEST_CASE("no history of backups, rebuilds, restores and prunes loses data quietly") {
  constexpr std::uint64_t default_count = 20;
  const Seeds seeds(default_count);
  Totals totals;
  for (const std::uint64_t seed : seeds) {
    History history(seed, totals);
    for (int step = 0; step < 60; ++step) {
      CAPTURE(seed, step);
      history.step();
    }
  }
  if (!seeds.suffice_for("backup histories: every outcome occurs", default_count)) return;
  CAPTURE(totals.restored, totals.resumed, totals.rejected, totals.pruned, totals.patched,
          totals.warned, totals.overlapped);
  CHECK(std::min({totals.restored, totals.resumed, totals.rejected, totals.pruned, totals.patched,
                  totals.warned, totals.overlapped}) > 0);
}

}  // namespace
}  // namespace ouro::backup::history_test
