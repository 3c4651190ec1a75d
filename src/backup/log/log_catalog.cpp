#include "backup/log/log_catalog.hpp"

#include "backup/operations/parallel.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::backup {
namespace {

/// Reading ahead hides the latency of small objects. Large ones would only take more memory.
constexpr std::size_t log_read_ahead_bytes = std::size_t{8} << 20;
constexpr Sha256Digest no_predecessor{};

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

/// Ends the interval at the last object before a missing one.
Status cut_at_missing_object(Repository& repository, const LogSpan& present,
                             const std::string& bucket, LogInterval& interval) {
  const auto begin = std::ranges::lower_bound(present.sequences, interval.first);
  const auto end = std::ranges::upper_bound(present.sequences, interval.last);
  if (interval.to == 0 || std::cmp_greater(end - begin, interval.last - interval.first)) return {};
  std::uint64_t missing = interval.first;
  for (auto at = begin; at < end && *at == missing; ++at) ++missing;
  interval.to = 0;
  if (missing == interval.first) return {};
  Result<LogObject> before = repository.read_log_object(present.founding, missing - 1);
  if (!before) return is_damage(before.error()) ? Status() : before.error();
  for (const LogInterval& then : before->buckets[bucket].intervals)
    if (then.base == interval.base && then.from == interval.from) interval.to = then.to;
  return {};
}

Status check_logged_changes(const LogObject& object) {
  for (const auto& [name, log] : object.buckets)
    if (!for_each_change(log.changes, [](const BackupChange&) { return Status(); }))
      return Error{ErrorCode::corruption, log_object_name(object.founding, object.sequence) +
                                              " is damaged: its changes do not decode"};
  return {};
}

/// `expected` is the sequence number with which the span should begin.
Status verify_log(Repository& repository, const LogSpan& span, std::uint64_t expected,
                  VerifiedLogs& report) {
  const std::size_t problems_max = report.problems.size() + 100;
  const auto visit = [&](std::uint64_t sequence, const Result<LogObject>& object) -> Result<bool> {
    if (sequence != expected)
      report.problems.push_back(fmt::format("{} is missing; the log continues at {}",
                                            log_object_name(span.founding, expected), sequence));
    expected = sequence + 1;
    ++report.objects;
    const Status intact = object ? check_logged_changes(*object) : object.error();
    if (!intact && !is_unusable(intact.error())) return intact.error();
    if (!intact) report.problems.push_back(intact.error().message);
    return report.problems.size() + 1 < problems_max;
  };
  return read_log(repository, span, visit);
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

Result<std::vector<RestorableRange>> list_ranges(Repository& repository,
                                                 const std::vector<std::string>& backups) {
  const Result<LogInventory> logs = repository.list_logs();
  if (!logs) return logs.error();
  std::vector<RestorableRange> ranges;
  for (const auto& [founding, sequences] : *logs) {
    Result<LogObject> head = read_log_head(repository, founding, sequences);
    if (!head && !is_unusable(head.error())) return head.error();
    if (!head) {
      repository.environment().notify("warning: restorable times are not shown: " +
                                      head.error().message);
      continue;
    }
    keep_intervals_of(*head, backups);
    for (auto& [name, log] : head->buckets) {
      for (LogInterval& interval : log.intervals) {
        const Status cut = cut_at_missing_object(repository, {founding, sequences}, name, interval);
        if (!cut) return cut.error();
      }
      for (const TimeRange& range : restorable_ranges(log.intervals))
        ranges.push_back({founding, name, range});
    }
  }
  return ranges;
}

Result<VerifiedLogs> verify_logs(Repository& repository, std::span<const Summary> backups,
                                 unsigned workers) {
  VerifiedLogs report;
  if (std::ranges::all_of(backups, [](const Summary& each) { return each.log_sequence == 0; }))
    return report;
  if (const Result<bool> locked = repository.lock_for_reading(); !locked) return locked.error();
  const LockRelease release(repository);
  const Result<LogInventory> logs = repository.list_logs();
  if (!logs) return logs.error();
  for (const auto& [founding, sequences] : *logs) {
    const std::uint64_t position = oldest_log_position(backups, founding);
    if (position == 0) continue;
    const LogSpan span{
        founding, {std::ranges::upper_bound(sequences, position), sequences.end()}, workers};
    if (const Status read = verify_log(repository, span, position + 1, report); !read)
      return read.error();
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
