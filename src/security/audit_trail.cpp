#include "security/audit_trail.hpp"

#include <algorithm>

namespace ouro::security {
namespace {

/// Holds the records of the largest import of users and roles.
constexpr std::size_t changes_queue_bytes = std::size_t{16} << 20;
/// Holds the records of about ten full batches.
constexpr std::size_t access_queue_bytes = std::size_t{4} << 20;
constexpr std::size_t denials_queue_bytes = std::size_t{1} << 20;

AuditLog::Options log_options(const AccessSettings& settings, const char* name, bool sync,
                              std::size_t queue_bytes) {
  return {settings.audit_directory, name, sync, queue_bytes, settings.audit_stream};
}

}  // namespace

// Release 0.2.0 wrote denials to the access log, so their names match the pattern access-*.jsonl.
AuditTrail::AuditTrail(FileSystem& files, Lane& lane, const AccessSettings& settings)
    : changes(files, lane, log_options(settings, "changes", true, changes_queue_bytes)),
      access(files, lane, log_options(settings, "access", false, access_queue_bytes)),
      denied(files, lane, log_options(settings, "access-denied", false, denials_queue_bytes)),
      anonymous(files, lane,
                log_options(settings, "access-anonymous", false, denials_queue_bytes)) {}

void AuditTrail::set_limit(std::uint64_t bytes) {
  changes.set_limit(bytes / 4);
  access.set_limit(bytes / 8 * 5);
  denied.set_limit(bytes / 16);
  anonymous.set_limit(bytes / 16);
}

std::uint64_t AuditTrail::dropped() const {
  std::uint64_t total = 0;
  for (const AuditLog* const log : logs()) total += log->dropped();
  return total;
}

WallTime AuditTrail::dropped_at() const {
  WallTime latest = 0;
  for (const AuditLog* const log : logs()) latest = std::max(latest, log->dropped_at());
  return latest;
}

}  // namespace ouro::security
