#include "kv/feed/change_log.hpp"

#include "cluster/state/boot_numbers.hpp"
#include "kv/model/closed_boots.hpp"
#include "kv/model/exact_difference.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/dot_log_reader.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// An arc that was split since the closing has the digest of the whole.
std::optional<std::uint64_t> closing_digest(const cluster::ClosedBoots& closed, ArcId arc) {
  if (closed.arcs == 0 || closed.arcs > arc.arc_count()) return std::nullopt;
  const auto digests = std::ranges::equal_range(
      closed.digests, arc.arc / (arc.arc_count() / closed.arcs), {}, &cluster::ArcDigest::arc);
  for (const ArcId source : {arc, arc.parent()})
    for (const cluster::ArcDigest& digest : digests)
      if (digest.n == source.n) return digest.hash;
  return std::nullopt;
}

/// Whether `told` omits too many closed, untimed boots. A DotSet needs an interval for each, and
/// there can be 2^24 of them per node.
bool skips_too_many_boots(const DotSet& clock, const DotSet& told) {
  constexpr std::uint64_t skipped_boots_max = 16'384;
  std::uint64_t skipped = 0;
  Actor previous;
  for (const Interval& interval : told.intervals()) {
    const Actor next = interval.first_actor();
    if (next.boot <= cluster::timed_boot_min &&
        clock.contains({{next.node, cluster::timed_boot_min}, counter_max}))
      skipped += next.boot - (next.node == previous.node ? previous.boot : 0);
    previous = interval.actor;
  }
  return skipped > skipped_boots_max;
}

class NewsReader {
 public:
  /// `left`: rows that may still be read.
  NewsReader(const ArcSnapshot& at, const ChangesOrder& order, std::size_t& left)
      : at_(at), order_(order), left_(left), log_(*at.db, at.arc, at.snapshot) {}

  Result<ArcNews> read(const DotSet& told, const cluster::ClosedBoots* closed) {
    const Result<DotSet> clock = clock_in(at_);
    if (!clock) return clock.error();
    ArcNews news;
    news.arc = at_.arc.arc;
    if (skips_too_many_boots(*clock, told)) {
      news.seen = *clock;  // as if the log had been trimmed, so the cursor is too old
      return news;
    }
    if (order_.clocks_only) {
      news.seen = clock->difference(told);
      return news;
    }
    const DotSet missing = exact_difference(*clock, told);
    if (const Status copied = check_copied(missing); !copied) return copied.error();
    for (const Interval& interval : missing.intervals()) {
      news.more = left_ == 0;
      if (news.more) break;
      const bool is_closed = clock->contains({interval.actor, counter_max});
      if (const Status status = look_up(interval, is_closed, news); !status) return status.error();
    }
    if (const Status added = add_unrelated(missing, news); !added) return added.error();
    for (auto& [key, dots] : keys_) news.keys.push_back({key, std::move(dots)});
    if (!news.more && !closed_rest_.empty()) add_closed_rest(*clock, told, closed, news);
    return news;
  }

 private:
  /// Entries that are still with the group that the bucket has split from would pass for trimmed.
  Status check_copied(const DotSet& dots) const {
    if (dots.empty() || at_.arc.parent() == at_.arc) return {};
    const auto row = at_.db->get(clocks_table, inherited_key(at_.arc), {at_.snapshot.get()});
    if (!row) return row.error();
    const Result<DotSet> left = *row ? decode_clock(**row) : Result<DotSet>(DotSet());
    if (!left) return left.error();
    // Without a clock of its own, this replica has not split the arc yet.
    const auto clock = at_.db->get(clocks_table, clock_key(at_.arc), {at_.snapshot.get()});
    if (!clock) return clock.error();
    if (*clock && !left->intersects(dots)) return {};
    return Error{ErrorCode::busy, "the dot log of the bucket is being copied: try again"};
  }

  /// Dots without a row are added to `seen` only: the log was trimmed, or never had them.
  Status look_up(const Interval& interval, bool is_closed, ArcNews& news) {
    Interval rest = interval;  // behind the last row
    const Status read = log_.read(interval, [&](const Dot& dot, std::string_view data_key) {
      news.more = left_ == 0;
      if (news.more) return false;
      --left_;
      with_rows_.add(dot);
      (is_ours(data_key) ? keys_[std::string(data_key)] : news.others).add(dot);
      // What lies between two rows has none.
      if (is_closed) {
        news.seen.add(dot);
        closed_passed_.add(Interval{dot.actor, 1, dot.counter});
      } else {
        news.seen.add(Interval{interval.actor, rest.first, dot.counter});
        rest.first = dot.counter + 1;
      }
      return true;
    });
    if (news.more || rest.first > rest.last) return read;
    (is_closed ? closed_rest_ : news.seen).add(rest);
    return read;
  }

  /// Adds the dots without a row that, by the log's summary, were writes to other buckets.
  Status add_unrelated(const DotSet& missing, ArcNews& news) const {
    DotSet rowless = closed_passed_.intersection(missing);
    rowless.add(closed_rest_);
    rowless.add(news.seen);
    rowless.subtract(with_rows_);
    if (rowless.empty()) return {};
    const Result<StoredSummary> stored = read_summary(*at_.db, at_.arc, at_.snapshot.get());
    if (!stored) return stored.error();
    const LogSummary& summary = stored->summary;
    const DotSet unrelated =
        rowless.intersection(order_.tags.empty() ? summary.unrelated_to(bucket_hash(order_.bucket))
                                                 : summary.unrelated_to_tags(order_.tags));
    news.seen.add(unrelated);
    news.others.add(unrelated);
    return {};
  }

  void add_closed_rest(const DotSet& clock, const DotSet& told, const cluster::ClosedBoots* closed,
                       ArcNews& news) const {
    news.seen.add(closed_rest_);
    // DotSet::difference() keeps the rest of a removed node together with its reported dots.
    news.seen.add(clock.difference(told).intersection(told));
    if (closed == nullptr) return;
    DotSet writes = told;
    writes.add(news.others);
    for (const ChangedKey& key : news.keys) writes.add(key.dots);
    const DotSet boots = dots_of(closed->up_to);
    if (writes.intersection(boots).hash() == closing_digest(*closed, at_.arc))
      news.others.add(news.seen.intersection(boots));
  }

  /// An empty row is of a key in the other half of what was one arc.
  bool is_ours(std::string_view data_key) const {
    const Result<DataKey> key = parse_data_key(data_key);
    if (key && !order_.tags.empty())
      return std::ranges::binary_search(order_.tags, bucket_tag(key->bucket));
    return key && key->bucket == order_.bucket && key->generation == order_.generation &&
           key->key.starts_with(order_.prefix);
  }

  const ArcSnapshot& at_;
  const ChangesOrder& order_;
  std::size_t& left_;
  DotLogReader log_;
  std::map<std::string, DotSet> keys_;
  DotSet with_rows_;
  DotSet closed_passed_;  // of closed boots, the dots up to the last row that was read
  DotSet closed_rest_;    // the unreported dots of closed boots
};

/// Rows that are still with an arc that was cut in two (kv/storage/halving.hpp) would pass for
/// trimmed.
Status check_logs_whole(engine::Db& db, const engine::Snapshot& snapshot) {
  engine::ReadOptions options;
  options.snapshot = &snapshot;
  const auto marks = db.scan(clocks_table, {halved_prefix(), prefix_end(halved_prefix())}, options);
  marks->seek_to_first();
  if (marks->valid()) return Error{ErrorCode::busy, "the dot logs are being split: try again"};
  return marks->status();
}

}  // namespace

Result<std::vector<ArcNews>> read_news(engine::Db& db, const ChangesOrder& order,
                                       std::size_t rows_max, const cluster::ClosedBoots* closed) {
  std::vector<ArcNews> all;
  std::size_t left = rows_max;
  const auto snapshot = db.snapshot();
  const Status whole = order.clocks_only ? Status() : check_logs_whole(db, *snapshot);
  if (!whole) return whole.error();
  for (const ArcTold& arc : order.arcs) {
    const ArcSnapshot at{&db, snapshot, nullptr, {arc.arc, order.n, order.arc_count}};
    Result<ArcNews> news = NewsReader(at, order, left).read(arc.told, closed);
    if (!news) return news.error();
    all.push_back(std::move(*news));
  }
  return all;
}

}  // namespace ouro::kv
