// What list, verify and prune do with the logs at a destination.
#pragma once

#include "backup/log/intervals.hpp"
#include "backup/repository.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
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
/// it names the times that remain.
Result<VerifiedLogs> verify_logs(Repository& repository, std::span<const Summary> backups,
                                 unsigned workers);

/// The names of the objects that precede all `kept` backups of their cluster. Pure code.
std::vector<std::string> expired_log_objects(const LogInventory& logs,
                                             std::span<const Summary> kept);

}  // namespace ouro::backup
