#include "kv/feed/change_log.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <map>
#include <utility>

namespace ouro::kv {
namespace {

class NewsReader {
 public:
  /// `left`: rows that may still be read.
  NewsReader(const ArcSnapshot& at, const ChangesOrder& order, std::size_t& left)
      : at_(at), order_(order), left_(left) {}

  Result<ArcNews> read(const DotSet& told) {
    const Result<DotSet> clock = clock_in(at_);
    if (!clock) return clock.error();
    ArcNews news;
    news.arc = at_.arc.arc;
    const DotSet missing = clock->difference(told);
    if (order_.clocks_only) {
      news.seen = missing;
      return news;
    }
    for (const Interval& interval : missing.intervals()) {
      news.more = left_ == 0;
      if (news.more) break;
      if (const Status status = look_up(interval, news); !status) return status.error();
    }
    for (auto& [key, dots] : keys_) news.keys.push_back({key, std::move(dots)});
    return news;
  }

 private:
  /// Dots without a row are in `seen` and nowhere else: the log was trimmed, or never had them.
  Status look_up(const Interval& interval, ArcNews& news) {
    engine::Range range{change_key(at_.arc, {interval.first_actor(), interval.first}),
                        change_key(at_.arc, {interval.actor, interval.last}) + '\0'};
    engine::ReadOptions options;
    options.snapshot = at_.snapshot.get();
    const auto rows = at_.db->scan(changes_table, std::move(range), options);
    Interval rest = interval;  // behind the last row
    for (rows->seek_to_first(); rows->valid(); rows->next()) {
      if (left_ == 0) {
        news.more = true;
        return {};
      }
      --left_;
      const Result<ChangeKey> change = parse_change_key(rows->key());
      if (!change) return change.error();
      (is_ours(rows->value()) ? keys_[std::string(rows->value())] : news.others).add(change->dot);
      // What lies between two rows has none.
      if (interval.closed()) {
        news.seen.add(change->dot);
      } else {
        news.seen.add(Interval{interval.actor, rest.first, change->dot.counter});
        rest.first = change->dot.counter + 1;
      }
    }
    if (rest.first > rest.last) return rows->status();
    news.seen.add(rest);
    // A boot that was closed counts as seen to its end: most of that never was.
    if (rest.last == counter_max) {
      news.others.add(rest);
      news.ended = true;
    }
    return rows->status();
  }

  /// An empty row is of a key in the other half of what was one arc.
  bool is_ours(std::string_view data_key) const {
    const Result<DataKey> key = parse_data_key(data_key);
    return key && key->bucket == order_.bucket && key->generation == order_.generation &&
           key->key.starts_with(order_.prefix);
  }

  const ArcSnapshot& at_;
  const ChangesOrder& order_;
  std::size_t& left_;
  std::map<std::string, DotSet> keys_;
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
                                       std::size_t rows_max) {
  std::vector<ArcNews> all;
  std::size_t left = rows_max;
  const auto snapshot = db.snapshot();
  const Status whole = order.clocks_only ? Status() : check_logs_whole(db, *snapshot);
  if (!whole) return whole.error();
  for (const ArcTold& arc : order.arcs) {
    const ArcSnapshot at{&db, snapshot, nullptr, {arc.arc, order.n, order.arc_count}};
    Result<ArcNews> news = NewsReader(at, order, left).read(arc.told);
    if (!news) return news.error();
    all.push_back(std::move(*news));
  }
  return all;
}

}  // namespace ouro::kv
