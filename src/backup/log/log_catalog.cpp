#include "backup/log/log_catalog.hpp"

#include "backup/operations/parallel.hpp"
#include "backup/timeline/timeline_store.hpp"
#include "runtime/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace ouro::backup {
namespace {

/// Reading ahead hides the latency of small objects. Large ones would only take more memory.
constexpr std::size_t log_read_ahead_bytes = std::size_t{8} << 20;
constexpr Sha256Digest no_predecessor{};
constexpr std::size_t recent_objects_max = 128;
constexpr std::size_t recent_bytes_max = std::size_t{16} << 20;

std::size_t changes_size(const LogObject& object) {
  std::size_t size = 0;
  for (const auto& [name, log] : object.buckets) size += log.changes.size();
  return size;
}

/// The lowest Summary::log_sequence of the cluster's backups; 0 if none has one.
std::uint64_t oldest_log_position(std::span<const Summary> backups, std::uint64_t founding) {
  std::uint64_t oldest = 0;
  for (const Summary& backup : backups)
    if (backup.founding == founding && backup.log_sequence != 0)
      oldest = oldest == 0 ? backup.log_sequence : std::min(oldest, backup.log_sequence);
  return oldest;
}

/// Checks these objects from the last backwards, until it has read `bytes_max` of changes.
Status find_breaks(Repository& repository, const LogSpan& span, std::size_t bytes_max,
                   LogBreaks& breaks) {
  std::size_t bytes = 0;
  LogObject next;
  for (auto at = span.sequences.rbegin(); at != span.sequences.rend() && bytes < bytes_max; ++at) {
    if (repository.environment().interrupted()) return interruption();
    const Result<LogObject> object = repository.read_log_object(span.founding, *at);
    if (!object && !is_unusable(object.error())) return object.error();
    if (!object && is_damage(object.error())) breaks.damaged.insert(*at);
    if (!object) continue;
    if (next.sequence == *at + 1 && next.predecessor != no_predecessor &&
        next.predecessor != object->hash)
      breaks.unchained.insert(next.sequence);
    next = {span.founding, *at, object->predecessor};
    bytes += changes_size(*object);
  }
  return {};
}

/// Ends each interval of the log before its first break, and returns the ranges that remain.
Result<std::vector<RestorableRange>> intact_ranges(Repository& repository, Timeline& timeline,
                                                   std::uint64_t founding,
                                                   const LogBreaks& breaks) {
  // By the object at which they break, so that the one before it is read once.
  std::map<std::uint64_t, std::vector<std::pair<std::string, LogInterval*>>> broken;
  const auto check = [&](const std::string& name, LogInterval& interval) {
    const std::uint64_t end = first_break(interval, timeline.logs.at(founding).sequences, breaks);
    if (end == interval.first)
      cut_interval(interval, name, LogObject());
    else if (end <= interval.last)
      broken[end].emplace_back(name, &interval);
  };
  for (auto& [name, bucket] : timeline.buckets)
    for (Life& life : bucket.lives) {
      if (life.id.cluster != founding) continue;
      for (Snapshot& snapshot : life.snapshots)
        for (LogInterval& interval : snapshot.intervals) check(name, interval);
    }
  for (const auto& [end, intervals] : broken) {
    Result<LogObject> last = repository.read_log_object(founding, end - 1);
    if (!last && !is_unusable(last.error())) return last.error();
    if (!last) last = LogObject();
    for (const auto& [name, interval] : intervals) cut_interval(*interval, name, *last);
  }
  std::vector<RestorableRange> ranges;
  for (const auto& [name, bucket] : timeline.buckets)
    for (const TimeRange& range : timeline.ranges(name, founding))
      ranges.push_back({founding, name, range});
  return ranges;
}

Status check_logged_changes(const LogObject& object) {
  for (const auto& [name, log] : object.buckets)
    if (!for_each_change(log.changes, [](const BackupChange&) { return Status(); }))
      return Error{ErrorCode::corruption, log_object_name(object.founding, object.sequence) +
                                              " is damaged: its changes do not decode"};
  return {};
}

/// `expected` is the sequence number with which the span should begin.
Result<LogBreaks> verify_log(Repository& repository, const LogSpan& span, std::uint64_t expected,
                             VerifiedLogs& report) {
  const std::size_t problems_max = report.problems.size() + 100;
  std::vector<std::uint64_t> suspects;
  const auto visit = [&](std::uint64_t sequence, const Result<LogObject>& object) -> Result<bool> {
    if (sequence != expected)
      report.problems.push_back(fmt::format("{} is missing; the log continues at {}",
                                            log_object_name(span.founding, expected), sequence));
    expected = sequence + 1;
    ++report.objects;
    const Status intact = object ? check_logged_changes(*object) : object.error();
    if (!intact && !is_unusable(intact.error())) return intact.error();
    if (!intact) report.problems.push_back(intact.error().message);
    if (!intact) suspects.insert(suspects.end(), {sequence - 1, sequence});
    return report.problems.size() + 1 < problems_max;
  };
  LogBreaks breaks;
  Status read = read_log(repository, span, visit);
  if (read) read = find_breaks(repository, {span.founding, suspects}, SIZE_MAX, breaks);
  if (!read) return read.error();
  return breaks;
}

/// Reports the bases of the buckets' newest times that are gone although no later backup may have
/// superseded them, so that no prune has deleted them.
Status find_missing_bases(Repository& repository, const LogObject& head,
                          std::span<const Summary> backups, VerifiedLogs& report) {
  const Result<std::vector<std::string>> ids = repository.backup_ids();
  if (!ids) return ids.error();
  std::set<std::string> superseding(ids->begin(), ids->end()), missing;
  for (const Summary& backup : backups)
    if (backup.is_partial_base() || backup.founding != head.founding) superseding.erase(backup.id);
  for (const auto& [name, log] : head.buckets)
    if (!log.intervals.empty() && log.intervals.back().to != 0)
      missing.insert(log.intervals.back().base);
  for (const std::string& id : *ids) missing.erase(id);
  for (const std::string& base : missing)
    if (superseding.upper_bound(base) == superseding.end())
      report.problems.push_back("the log builds on backup " + base + ", which is missing");
  return {};
}

/// Not a problem, because the backups may have been copied without their log on purpose.
void warn_of_absent_logs(Environment& environment, const Timeline& timeline) {
  std::map<std::uint64_t, Summary> newest;
  for (const CatalogEntry& entry : timeline.catalog) newest[entry.summary.founding] = entry.summary;
  for (const auto& [founding, backup] : newest) {
    const auto log = timeline.logs.find(founding);
    if (backup.log_sequence > (log == timeline.logs.end() ? 0 : log->second.sequences.back()))
      environment.notify("warning: the log that continues backup " + backup.id +
                         " is missing, so no later time can be restored");
  }
}

}  // namespace

Result<LogObject> read_log_head(Repository& repository, std::uint64_t founding,
                                std::span<const std::uint64_t> sequences) {
  for (auto sequence = sequences.rbegin(); sequence != sequences.rend(); ++sequence) {
    if (repository.environment().interrupted()) return interruption();
    Result<LogObject> head = repository.read_log_object(founding, *sequence);
    if (head || !is_damage(head.error())) return head;
    repository.environment().notify("warning: " + head.error().message +
                                    "; the log ends before it");
  }
  return LogObject{founding};
}

Status read_log(Repository& repository, const LogSpan& span,
                const std::function<Result<bool>(std::uint64_t, const Result<LogObject>&)>& visit) {
  std::uint64_t successor = 0;  // of the last object that was read
  Sha256Digest hash{};          // of that object
  std::size_t width = 1;        // of the next group, judged by the sizes in the last
  for (std::span<const std::uint64_t> rest = span.sequences; !rest.empty();) {
    std::vector<std::optional<Result<LogObject>>> ahead(std::min(rest.size(), width));
    width = std::min<std::size_t>(width + 1, span.workers);
    Status read =
        run_parallel(ahead.size(), span.workers, [&](std::size_t i, const auto&) -> Status {
          if (repository.environment().interrupted()) return interruption();
          ahead[i].emplace(repository.read_log_object(span.founding, rest[i]));
          return {};
        });
    if (!read) return read;
    for (std::size_t i = 0; i < ahead.size(); ++i) {
      Result<LogObject>& object = *ahead[i];
      if (object) {
        const bool is_foreign = rest[i] == successor && object->predecessor != hash &&
                                object->predecessor != no_predecessor;
        successor = rest[i] + 1;
        hash = object->hash;
        width =
            std::clamp<std::size_t>(log_read_ahead_bytes / (changes_size(*object) + 1), 1, width);
        if (is_foreign)
          object = Error{ErrorCode::corruption, log_object_name(span.founding, rest[i]) +
                                                    " does not continue the object before it"};
      }
      const Result<bool> more = visit(rest[i], object);
      if (!more) return more.error();
      if (!*more) return {};
    }
    rest = rest.subspan(ahead.size());
  }
  return {};
}

Result<LogBreaks> find_recent_breaks(Repository& repository, const LogSpan& log) {
  const auto newest = log.sequences.last(std::min(log.sequences.size(), recent_objects_max));
  LogBreaks breaks;
  const Status checked = find_breaks(repository, {log.founding, newest}, recent_bytes_max, breaks);
  if (!checked) return checked.error();
  return breaks;
}

std::uint64_t first_break(const LogInterval& interval, std::span<const std::uint64_t> present,
                          const LogBreaks& breaks) {
  const auto begin = std::ranges::lower_bound(present, interval.first);
  const auto gap = std::partition_point(begin, present.end(), [&](const std::uint64_t& sequence) {
    return std::cmp_equal(sequence - interval.first, &sequence - &*begin);
  });
  std::uint64_t first = interval.first + static_cast<std::uint64_t>(gap - begin);
  if (const auto at = breaks.damaged.lower_bound(interval.first); at != breaks.damaged.end())
    first = std::min(first, *at);
  if (const auto at = breaks.unchained.upper_bound(interval.first); at != breaks.unchained.end())
    first = std::min(first, *at);
  return first;
}

Result<std::vector<RestorableRange>> list_ranges(Repository& repository,
                                                 const std::vector<std::string>& backups) {
  std::vector<CatalogEntry> catalog;
  catalog.reserve(backups.size());
  for (const std::string& id : backups) catalog.push_back({{id}});
  Result<Timeline> timeline = read_intervals(repository, std::move(catalog));
  if (!timeline) return timeline.error();
  std::vector<RestorableRange> ranges;
  for (const auto& [founding, log] : timeline->logs) {
    if (log.unreadable) {
      repository.environment().notify("warning: restorable times are not shown: " +
                                      log.unreadable->message);
      continue;
    }
    const Result<LogBreaks> breaks = find_recent_breaks(repository, {founding, log.sequences});
    const auto intact =
        breaks ? intact_ranges(repository, *timeline, founding, *breaks) : breaks.error();
    if (!intact) return intact.error();
    ranges.insert(ranges.end(), intact->begin(), intact->end());
  }
  return ranges;
}

Result<VerifiedLogs> verify_logs(Repository& repository, std::span<const Summary> backups,
                                 unsigned workers, bool all) {
  VerifiedLogs report;
  if (std::ranges::all_of(backups, [](const Summary& each) { return each.log_sequence == 0; })) {
    const Result<LogInventory> logs = all ? repository.list_logs() : LogInventory();
    if (!logs) return logs.error();
    if (logs->empty()) return report;
  }
  if (const Result<bool> locked = repository.lock_for_reading(); !locked) return locked.error();
  const LockRelease release(repository);
  std::vector<CatalogEntry> catalog;
  catalog.reserve(backups.size());
  for (const Summary& backup : backups) catalog.push_back({backup});
  Result<Timeline> timeline = read_intervals(repository, std::move(catalog));
  if (!timeline) return timeline.error();
  warn_of_absent_logs(repository.environment(), *timeline);
  for (const auto& [founding, log] : timeline->logs) {
    const std::vector<std::uint64_t>& sequences = log.sequences;
    const std::uint64_t position = oldest_log_position(backups, founding);
    if (position == 0 && !all) continue;
    if (timeline->backups_of(founding).empty())
      repository.environment().notify(
          fmt::format("warning: log/{:016x} has no readable base backup", founding));
    else if (const Status found = find_missing_bases(repository, log.head, backups, report); !found)
      return found.error();
    if (position == 0) continue;
    const LogSpan span{
        founding, {std::ranges::upper_bound(sequences, position), sequences.end()}, workers};
    const Result<LogBreaks> breaks = verify_log(repository, span, position + 1, report);
    if (!breaks) return breaks.error();
    if (report.problems.empty()) continue;
    const auto intact = intact_ranges(repository, *timeline, founding, *breaks);
    if (!intact) return intact.error();
    for (const RestorableRange& each : *intact)
      repository.environment().notify(fmt::format("the log of bucket {} is intact from {} to {}",
                                                  each.bucket, rfc3339(each.range.from),
                                                  rfc3339(each.range.to)));
  }
  return report;
}

// The object at the position stays, because it may be the newest, which has the cursors.
std::vector<std::string> expired_log_objects(const LogInventory& logs,
                                             std::span<const Summary> kept) {
  std::vector<std::string> names;
  for (const auto& [founding, sequences] : logs) {
    const std::uint64_t position = oldest_log_position(kept, founding);
    for (const std::uint64_t sequence : sequences)
      if (sequence < position) names.push_back(log_object_name(founding, sequence));
  }
  return names;
}

}  // namespace ouro::backup
