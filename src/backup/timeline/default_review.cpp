#include "backup/timeline/default_review.hpp"

#include "runtime/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace ouro::backup {
namespace {

constexpr std::size_t doubtful_buckets_shown = 20;

struct LifeDoubt {
  std::string reason{};  // continues "bucket NAME"; empty if there is no doubt
  bool refuses = false;
};

class DefaultReview {
 public:
  explicit DefaultReview(const ChosenStates& chosen)
      : chosen_(chosen),
        timeline_(chosen.timeline),
        options_(chosen.options),
        own_(timeline_.backups_of(chosen.cluster)) {}

  Status run(std::vector<std::string>& notices) {
    if (own_.empty()) return {};
    find_predecessors();
    std::vector<std::string> refused, unshown;
    std::size_t shown = 0;
    for (const auto& [name, bucket] : timeline_.buckets) {
      if (!is_selected(name, bucket)) continue;
      const LifeDoubt doubt = chosen_.states.contains(name) ? review(name, chosen_.states.at(name))
                                                            : review_absent(name);
      if (doubt.reason.empty()) continue;
      if (doubt.refuses) refused.push_back(name);
      if (++shown > doubtful_buckets_shown) {
        unshown.push_back(name);
        continue;
      }
      notices.push_back(
          fmt::format("warning: bucket {} {}. The destination has:", name, doubt.reason));
      for (const Life& life : bucket.lives) notices.push_back(describe(name, life));
    }
    if (!unshown.empty())
      notices.push_back("warning: there are also other states of " + some_names(unshown));
    for (const auto& [backup, error] : timeline_.unreadable)
      if (may_be_wanted(backup))
        notices.push_back("warning: this restore ignores a backup that you may want: " +
                          error.message);
    if (refused.empty()) return {};
    return Error{ErrorCode::invalid_argument,
                 "the cluster was rebuilt, and a follower's base would hide the earlier state of " +
                     some_names(refused) + "; nothing was changed. Choose one with --backup"};
  }

 private:
  /// Clusters that share a destination and run side by side are no predecessors of each other.
  void find_predecessors() {
    const Summary& first = timeline_.summary(own_.front());
    for (std::size_t i = 0; i < own_.front(); ++i) {
      const std::uint64_t cluster = timeline_.summary(i).identity();
      if (timeline_.backups_of(cluster).back() != i) continue;
      const auto goes_on = [&](const auto& entry) { return entry.second.reached > first.finished; };
      if (timeline_.summary(i).cluster == first.cluster || !timeline_.logs.contains(cluster) ||
          std::ranges::none_of(timeline_.logs.at(cluster).head.buckets, goes_on))
        predecessors_[cluster] = {i, timeline_.contents(i)};
    }
  }

  bool is_selected(const std::string& name, const BucketTimeline& bucket) const {
    if (!options_.buckets.empty()) return std::ranges::count(options_.buckets, name) > 0;
    const auto has_tables = [](const Life& life) { return life.snapshots.back().may_have_tables; };
    return options_.table.empty() || std::ranges::any_of(bucket.lives, has_tables);
  }

  /// Whether `backup create` has saved the life.
  bool is_confirmed(const Life& life) const {
    return std::ranges::any_of(life.snapshots, [this](const Snapshot& snapshot) {
      return !timeline_.follower_bases.contains(snapshot.backup);
    });
  }

  bool has_only_follower_bases() const {
    return options_.backup.empty() && std::ranges::includes(timeline_.follower_bases, own_);
  }

  /// Null if the cluster's log does not follow the bucket.
  const BucketLog* followed(const std::string& name, std::uint64_t cluster) const {
    if (!timeline_.logs.contains(cluster)) return nullptr;
    const auto& logs = timeline_.logs.at(cluster).head.buckets;
    return logs.contains(name) && logs.at(name).followed ? &logs.at(name) : nullptr;
  }

  bool may_be_wanted(std::size_t unreadable) const {
    const Summary& backup = timeline_.summary(unreadable);
    if (predecessors_.contains(backup.identity()))
      return predecessors_.at(backup.identity()).last_backup == unreadable &&
             has_only_follower_bases();
    if (unreadable != own_.back()) return unreadable > own_.back() && backup.started == 0;
    return std::ranges::any_of(
        chosen_.states, [&](const auto& entry) { return entry.second.time < backup.started; });
  }

  LifeDoubt review_absent(const std::string& name) const {
    const bool is_named = !options_.buckets.empty();
    for (const auto& [cluster, earlier] : predecessors_)
      if (earlier.contents.contains(name) && has_only_follower_bases() &&
          timeline_.lives_of(name, chosen_.cluster).empty() &&
          (!options_.at || followed(name, cluster) != nullptr))
        return {"has no backup since the cluster was rebuilt", true};
    return {is_named ? "is not in the chosen backup" : ""};
  }

  /// The lives before `life`, in its cluster and in the predecessors.
  std::vector<const Life*> lives_before(const BucketTimeline& bucket, const Life* life) const {
    std::vector<const Life*> lives;
    for (const Life& each : std::span(bucket.lives.data(), life))
      if (each.id.cluster == chosen_.cluster || predecessors_.contains(each.id.cluster))
        lives.push_back(&each);
    return lives;
  }

  /// The earlier lives that the state does not descend from. A restore from another cluster and a
  /// `backup create` each settle all that was before them.
  std::vector<const Life*> hidden_lives(const BucketTimeline& bucket,
                                        const SavedState& state) const {
    std::vector<Descent> lineage = bucket.lineage;
    std::erase_if(lineage, [&](const Descent& each) {
      return each.life.cluster != chosen_.cluster || each.time > state.time;
    });
    const Life* root = state.life;
    for (LifeId id = root->id; !is_confirmed(*root);) {
      const auto descent = std::ranges::find(lineage, id, &Descent::life);
      if (descent == lineage.end()) break;
      id = descent->parent;
      if (id.cluster != chosen_.cluster) return {};
      lineage.erase(descent);
      for (const Life* const life : lives_before(bucket, root))
        if (life->id == id) root = life;
    }
    if (is_confirmed(*root)) return {};
    std::vector<const Life*> lives = lives_before(bucket, root);
    const auto is_foreign = [this](const Life* life) {
      return life->id.cluster != chosen_.cluster;
    };
    const auto settles = [&](const Life* life) { return !is_foreign(life) && is_confirmed(*life); };
    const auto imports = [this](const Descent& each) {
      return each.parent.cluster != chosen_.cluster;
    };
    if (std::ranges::any_of(lives, settles) || std::ranges::any_of(lineage, imports))
      std::erase_if(lives, is_foreign);
    return lives;
  }

  /// Whether only the log knows how many keys `earlier` had, and a backup would hide that: its base
  /// is empty, or its successor is not followed, like the default bucket after a drop.
  bool hides_logged_keys(const BucketTimeline& bucket, const Life& earlier,
                         const Life& life) const {
    const Snapshot& last = earlier.snapshots.back();
    if (last.intervals.empty() || std::ranges::count(bucket.lineage, life.id, &Descent::life) > 0)
      return false;
    return last.keys == 0 || (options_.at && !logged_state(life, latest_time));
  }

  LifeDoubt review(const std::string& name, const SavedState& state) const {
    const BucketTimeline& bucket = timeline_.buckets.at(name);
    const auto is_far_larger = [&](const Life* life) {
      return life->snapshots.back().keys > 2 * state.base->keys;
    };
    if (options_.backup.empty()) {
      // Without an origin there is no lineage either, and only the keys hint at a restore.
      const bool has_lineage = timeline_.summary(state.life->snapshots.front().backup).origin !=
                               BackupOrigin::unrecorded;
      const std::vector<const Life*> hidden = hidden_lives(bucket, state);
      for (const Life* const life : hidden)
        if (life->id.cluster != chosen_.cluster && (has_lineage || is_far_larger(life)))
          return {"has only a follower's base since the cluster was rebuilt", true};
      if (!hidden.empty()) return {"has only a follower's base since it was last emptied"};
      const std::vector<const Life*> before = lives_before(bucket, state.life);
      if (!before.empty() && is_far_larger(before.back()))
        return {"has far fewer keys than before it was last emptied"};
      if (!before.empty() && hides_logged_keys(bucket, *before.back(), *state.life))
        return {"may have had more keys before it was last emptied, which --at latest can restore"};
    }
    if (!options_.at) return {};
    const BucketLog* const log = followed(name, chosen_.cluster);
    const Summary& last = timeline_.summary(bucket.lives.back().snapshots.back().backup);
    const bool has_successor = options_.backup.empty() && last.started > state.time &&
                               state.life != &bucket.lives.back() &&
                               last.cluster == timeline_.summary(own_.back()).cluster;
    if (has_successor || state.life != timeline_.lives_of(name, chosen_.cluster).back() ||
        (log != nullptr && state.interval != nullptr &&
         log->generation != state.life->id.generation))
      return {"was emptied or replaced after the chosen state"};
    if (log != nullptr && !log->intervals.empty() && log->intervals.back().to > state.time)
      return {"has later changes in the log, whose base is missing or unreadable"};
    return {};
  }

  std::string describe(const std::string& name, const Life& life) const {
    const SavedState state = options_.at ? timeline_.newest_state(life)
                                         : timeline_.state_in(life, life.snapshots.back());
    std::size_t backup = state.base->backup;
    // That id also selects the last lives of the cluster's other buckets.
    if (const auto earlier = predecessors_.find(life.id.cluster); earlier != predecessors_.end())
      if (const SavedStates& last = earlier->second.contents;
          last.contains(name) && last.at(name).life == &life)
        backup = earlier->second.last_backup;
    const bool is_chosen = chosen_.states.contains(name) && chosen_.states.at(name).life == &life;
    return fmt::format("  {}, {} key{}{}: --backup {}{}{}", rfc3339(state.time), state.base->keys,
                       state.base->keys == 1 ? "" : "s",
                       state.interval != nullptr ? " and logged changes" : "",
                       timeline_.summary(backup).id,
                       life.id.cluster != chosen_.cluster ? " (another cluster)" : "",
                       is_chosen ? " (chosen)" : "");
  }

  struct Predecessor {
    std::size_t last_backup = 0;
    SavedStates contents{};
  };

  const ChosenStates& chosen_;
  const Timeline& timeline_;
  const RestoreOptions& options_;
  const std::vector<std::size_t> own_;  // the backups of the chosen cluster
  std::map<std::uint64_t, Predecessor> predecessors_;
};

}  // namespace

Status review_default(const ChosenStates& chosen, std::vector<std::string>& notices) {
  return DefaultReview(chosen).run(notices);
}

}  // namespace ouro::backup
