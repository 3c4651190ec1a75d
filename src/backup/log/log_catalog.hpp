// What list, verify and prune do with the logs at a destination.
#pragma once

#include "backup/log/intervals.hpp"
#include "backup/repository.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ouro::backup {

/// The newest of these objects that is intact, with a warning for each later one. If there is
/// none, an object without buckets and with the sequence number 0.
Result<LogObject> read_log_head(Repository& repository, std::uint64_t founding,
                                std::span<const std::uint64_t> sequences);

struct LogSpan {
  std::uint64_t founding = 0;
  std::span<const std::uint64_t> sequences{};  ///< Ascending.
  unsigned workers = 1;                        ///< So many objects are read ahead.
};
/// Visits the objects in order, until `visit` returns false or an error. An object that does not
/// have the hash of the one just before it is visited as a corruption error.
Status read_log(Repository& repository, const LogSpan& span,
                const std::function<Result<bool>(std::uint64_t, const Result<LogObject>&)>& visit);

/// The objects at which a replay fails, apart from missing ones.
struct LogBreaks {
  std::set<std::uint64_t> damaged{};
  std::set<std::uint64_t> unchained{};  ///< A replay can begin with these, but not reach them.
};
/// Checks only the end of a log, because the whole can take hours to read.
Result<LogBreaks> find_recent_breaks(Repository& repository, const LogSpan& log);
/// The first object of the interval at which a replay fails; beyond its last if there is none.
std::uint64_t first_break(const LogInterval& interval, std::span<const std::uint64_t> present,
                          const LogBreaks& breaks);

struct RestorableRange {
  std::uint64_t founding = 0;
  std::string bucket{};
  TimeRange range{};
};
/// Those whose bases are among `backups`. A range ends before a missing object, and before a
/// damaged or foreign one among the newest. A log that cannot be read, as without its key, causes a
/// warning.
Result<std::vector<RestorableRange>> list_ranges(Repository& repository,
                                                 const std::vector<std::string>& backups);

struct VerifiedLogs {
  std::uint64_t objects = 0;
  std::vector<std::string> problems{};  ///< At most 100 of each log.
};
/// Reads all objects that follow one of these backups, and checks their chain. After a problem,
/// it names the times that remain. If they are `all` backups, it also checks that the other logs
/// have their bases.
Result<VerifiedLogs> verify_logs(Repository& repository, std::span<const Summary> backups,
                                 unsigned workers, bool all = false);

/// The names of the objects that precede all `kept` backups of their cluster. Pure code.
std::vector<std::string> expired_log_objects(const LogInventory& logs,
                                             std::span<const Summary> kept);

}  // namespace ouro::backup
