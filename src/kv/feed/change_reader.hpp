// Reads the changes of a bucket from its replicas, arc by arc.
#pragma once

#include "kv/feed/agreement.hpp"
#include "kv/feed/feed_context.hpp"
#include "kv/feed/feed_cursor.hpp"
#include "kv/feed/news_round.hpp"
#include "kv/feed/watcher.hpp"
#include "kv/scan/merge_pages.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// A watch fails when its node could not learn of changes for this long.
constexpr Duration feed_silence_max = std::chrono::seconds(8);
/// The pause before a read that failed is repeated.
constexpr Duration feed_retry_pause = std::chrono::milliseconds(200);

/// The clock of an arc. Immutable, so that any number of watches can share it.
using SharedClock = std::shared_ptr<const DotSet>;
/// Indexed by arc; null where the clock is not known.
using ArcClocks = std::vector<SharedClock>;

/// The union of two clocks: one of them, if it covers the other.
SharedClock united(const SharedClock& one, const SharedClock& other);

/// The most arcs in one request for changes.
constexpr std::size_t feed_arcs_at_once = 64;

/// ask_for_news() within the loop's limit on reads. A failure shows as arcs with too few answers.
Task<NewsByArc> ask_replicas(FeedContext& context, std::shared_ptr<const cluster::View> view,
                             ChangesOrder order);

/// When the last of `values` expires; 0 if one never does.
WallTime key_expiry(const auto& values) {
  WallTime last = 0;
  for (const auto& value : values) {
    if (value.expires == 0) return 0;
    last = std::max<WallTime>(last, value.expires);
  }
  return last;
}

struct KeyChange {
  ChangeEvent event;
  DotSet dots;  ///< The writes that led to the event; empty if a listing found the key.
  std::uint64_t value_bytes = 0;  ///< The size of the key's values, which are not read.
  std::string data_key{};         ///< Only if a listing found the key.
};

/// One step of progress in one arc.
struct ArcReport {
  ring::Arc arc = 0;
  std::vector<KeyChange> changes{};
  DotSet lost{};               ///< Writes whose keys the dot logs no longer name.
  SharedClock told{};          ///< All writes that have been reported; null during a listing.
  SharedClock listed_since{};  ///< For a page of a listing: PartialListing::since.
};

class ChangeSink {
 public:
  virtual ~ChangeSink() = default;
  /// The state of an unwatched key is not read, and its changes are skipped.
  virtual bool wants(std::string_view key) const = 0;
  virtual void report(ArcReport report) = 0;
};

/// Keeps for each of its arcs the clock that it has reported. It asks all current replicas
/// for the keys of the writes that are not in that clock, and then reads the state of
/// those keys. For use on the context's loop, with one read_some() at a time.
class ChangeReader {
 public:
  struct Parts {
    FeedContext& context;
    ChangeSink& sink;
    Timer& timer;  ///< Woken when an arc may have become due.
    /// If set, arcs become due only after a write to such a bucket, and the owner must dispose of
    /// take_idle_arcs().
    std::optional<BucketTag> tag{};
  };
  /// Has no arcs at first. `parts` outlive it.
  ChangeReader(Parts parts, std::shared_ptr<const cluster::View> view, std::string bucket,
               std::string prefix);

  const std::shared_ptr<const cluster::View>& view() const { return view_; }
  /// Adopts the newest view. False, and the view stays, if the clocks mean nothing in it: the arcs
  /// were split, or the bucket was dropped, is not watched any more or has another family or type.
  bool refresh_view();

  /// Reports the writes that are not in `told`. If that is null, the arc's keys are listed first.
  void add(ring::Arc arc, SharedClock told);
  /// Continues the listing of an arc that was added without a clock.
  void resume_listing(const PartialListing& listing);
  /// Also reports the keys that begin with `prefix`, from the next report of each arc that is not
  /// being read.
  void widen(std::string_view prefix);
  /// Offers each listed arc with its clock, and forgets those that `take` accepts.
  void hand_over(const std::function<bool(ring::Arc, const SharedClock&)>& take);
  bool empty() const { return arcs_.empty(); }
  /// Writes the position of its arcs into `cursor`.
  void describe(FeedCursor& cursor) const;

  /// Starts a pass over the arcs that may have changed, unless the last pass is unfinished.
  void collect();
  bool has_due() const { return !due_.empty(); }
  bool is_listing() const { return !unlisted_.empty(); }
  /// Whether the last pass left changes unread because there were too many.
  bool is_behind() const { return behind_; }
  /// When collect() finds an arc without the timer being woken; Instant::max() if never.
  Instant next_retry() const;

  /// The arcs that have changed while the bucket seemed idle. Each needs skip() or make_due().
  std::vector<ring::Arc> take_idle_arcs();
  /// Reports `dots`, of which the unreported ones are writes to other buckets.
  void skip(ring::Arc arc, const SharedClock& dots);
  void make_due(ring::Arc arc);

  /// Reports the changes of some due arcs, and returns how many arcs it asked for.
  Task<std::size_t> read_some();
  /// Reports some of the existing keys.
  Task<void> list_some();
  /// The writes that a majority of each arc's replicas has now; null for an arc without a majority.
  Task<ArcClocks> read_clocks(std::set<ring::Arc> arcs);

  /// True from the moment that the wanted keys of the arc are chosen until they are reported.
  bool is_reading(ring::Arc arc) const { return arcs_.at(arc).reading; }
  /// The arcs of which every read has failed for feed_silence_max.
  const std::set<ring::Arc>& failed() const { return failed_; }

 private:
  struct Arc {
    SharedClock told;      ///< Null: the keys are listed first,
    std::string position;  ///< from this one on.
    DotSet listed_since;   ///< The writes whose effects on earlier keys were reported.
    /// Writes that no replica names have been missing since then.
    std::optional<Instant> lost_since;
    std::optional<Instant> failing_since;
    bool reading = false;

    /// The changes of the keys that were listed so far are read too, or the dot log would have to
    /// outlast the listing.
    bool is_followed() const { return told || !position.empty(); }
    const DotSet& known() const { return told ? *told : listed_since; }
  };
  /// What the replicas said of one arc.
  struct Round {
    ring::Arc arc = 0;
    Agreed agreed{};
    std::map<std::string, DotSet> wanted{};  ///< By data key.
    bool all_answered = false;
    bool more = false;
  };

  const cluster::BucketProperties& properties() const { return view_->bucket(bucket_); }
  cluster::QuorumList quorum_in(const cluster::View& view, ring::Arc arc) const;
  std::optional<Round> round_of(ring::Arc arc, const std::vector<ArcNews>& answers,
                                const cluster::QuorumList& quorum) const;
  Task<void> read_keys(Round round);
  Task<std::optional<std::vector<KeyChange>>> look_up(Round& round, Instant deadline);
  void finish(Round round, std::vector<KeyChange> changes);
  bool settle_lost(Arc& arc, const Round& round) const;
  void take_page(MergedArc page, const KeyFilter& filter);
  void note_failure(ring::Arc arc);
  void note_success(ring::Arc arc);
  KeyChange change_of(MergedKey key, const DotSet& seen) const;

  FeedContext& context_;
  ChangeSink& sink_;
  Timer& timer_;
  std::shared_ptr<const cluster::View> view_;
  const std::string bucket_;
  std::string prefix_;
  Pulse::Listener listener_;
  std::map<ring::Arc, Arc> arcs_;
  std::set<ring::Arc> unlisted_;
  std::set<ring::Arc> due_;
  std::map<ring::Arc, Instant> later_;  // due again at that time
  std::set<ring::Arc> failed_;
  bool behind_ = false;
};

}  // namespace ouro::kv
