#include "backup/log/intervals.hpp"

#include "runtime/time_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::backup {
namespace {

WallTime millisecond_floor(WallTime time) { return time - time % 1000; }
WallTime millisecond_ceiling(WallTime time) { return millisecond_floor(time + 999); }

/// The states that keys had between two rounds are unknown, so a long pause is a gap. The cursor is
/// unbroken, and the newest base serves again after it.
void split_at_pause(BucketLog& log) {
  LogInterval resumed;
  for (LogInterval& interval : log.intervals) {
    if (!interval.open || interval.to == 0 || log.reached <= interval.to + round_distance_max)
      continue;
    interval.open = false;
    resumed = {interval.base, interval.first};
  }
  if (!resumed.base.empty()) add_interval(log, std::move(resumed));
}

bool was_followed_at(const BucketLog& log, WallTime time) {
  const auto reaches = [time](const LogInterval& interval) { return interval.to >= time; };
  return log.since <= time && (log.followed || std::ranges::any_of(log.intervals, reaches));
}

Error not_restorable(const std::string& name, const BucketLog& log, WallTime time) {
  std::vector<std::string> nearest;
  for (const TimeRange& range : restorable_ranges(log.intervals)) {
    if (range.from > time) {
      nearest.push_back(rfc3339(range.from));
      break;
    }
    nearest = {rfc3339(range.to)};
  }
  if (nearest.empty())
    return {ErrorCode::not_found,
            "the log has no restorable time of bucket " + name +
                "; nothing was changed. Select other buckets with --bucket, or omit --at"};
  const bool is_pending = std::ranges::any_of(log.intervals, [time](const LogInterval& each) {
    return each.open && each.to != 0 && each.to < time;
  });
  return {
      ErrorCode::not_found,
      fmt::format(
          "bucket {} cannot be restored to {}; nothing was changed. The nearest {} {}{}", name,
          rfc3339(time), nearest.size() == 1 ? "time is" : "times are", fmt::join(nearest, " and "),
          is_pending ? ". If the follower is running, repeat this after its next write" : "")};
}

}  // namespace

void add_interval(BucketLog& log, LogInterval interval) {
  if (log.intervals.size() == log_entries_max) log.intervals.erase(log.intervals.begin());
  interval.from = millisecond_ceiling(interval.from);
  log.intervals.push_back(std::move(interval));
  sort_intervals(log);
}

void sort_intervals(BucketLog& log) {
  std::ranges::stable_sort(log.intervals, {}, &LogInterval::first);
}

bool append_page(BucketLog& log, const ChangePage& page, std::uint64_t sequence) {
  log.cursor = page.cursor;
  log.changes += page.changes;
  // Each round ends after the previous one, whichever nodes' clocks dated them.
  log.reached = log.strong ? std::max(log.reached, millisecond_floor(page.resolved))
                           : millisecond_ceiling(std::max(log.reached + 1, page.time));
  if (page.resolved == 0) return false;
  const LogPoint point{log.reached, log.strong ? log.reached : page.resolved};
  log.points.push_back(point);
  if (!log.strong) split_at_pause(log);
  bool begun = false;
  for (LogInterval& interval : log.intervals) {
    const bool waits = interval.to == 0;
    if (!interval.open || (waits && point.complete_to < interval.from)) continue;
    if (waits && !log.strong) interval.from = point.time;
    interval.to = point.time;
    interval.last = sequence;
    begun = begun || waits;
  }
  return begun;
}

void end_intervals(BucketLog& log) {
  log.cursor.clear();
  log.reached = 0;
  std::erase_if(log.intervals, [](const LogInterval& interval) { return interval.to == 0; });
  for (LogInterval& interval : log.intervals) interval.open = false;
}

void keep_intervals_of(LogObject& head, const std::vector<std::string>& backups) {
  const std::set<std::string> kept(backups.begin(), backups.end());
  for (auto& [name, log] : head.buckets)
    std::erase_if(log.intervals,
                  [&](const LogInterval& each) { return !kept.contains(each.base); });
}

std::vector<TimeRange> restorable_ranges(const std::vector<LogInterval>& intervals) {
  std::vector<TimeRange> ranges, merged;
  for (const LogInterval& interval : intervals)
    if (interval.to != 0) ranges.push_back({interval.from, interval.to});
  std::ranges::sort(ranges, {}, &TimeRange::from);
  for (const TimeRange& range : ranges) {
    if (merged.empty() || range.from > merged.back().to) merged.push_back(range);
    merged.back().to = std::max(merged.back().to, range.to);
  }
  return merged;
}

Result<std::vector<BucketReplay>> plan_replay(const LogObject& head,
                                              const std::vector<std::string>& names,
                                              WallTime time) {
  std::set<std::string> selected(names.begin(), names.end());
  for (const auto& [name, log] : head.buckets)
    if (names.empty() && was_followed_at(log, time)) selected.insert(name);
  if (selected.empty())
    for (const auto& [name, log] : head.buckets) selected.insert(name);
  const auto covers = [time](const LogInterval& each) {
    return each.to != 0 && (time == latest_time || (each.from <= time && time <= each.to));
  };
  std::vector<BucketReplay> replays;
  for (const std::string& name : selected) {
    if (!head.buckets.contains(name)) return not_restorable(name, {}, time);
    const BucketLog& log = head.buckets.at(name);
    const auto newest = std::find_if(log.intervals.rbegin(), log.intervals.rend(), covers);
    if (newest == log.intervals.rend()) return not_restorable(name, log, time);
    replays.push_back({name, std::min(time, newest->to), *newest});
  }
  return replays;
}

}  // namespace ouro::backup
