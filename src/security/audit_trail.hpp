// The audit logs of a node.
#pragma once

#include "security/audit_log.hpp"
#include "security/settings.hpp"

#include <array>
#include <cstdint>

namespace ouro::security {

/// Each kind of record has its own queue and files, so that a flood of one kind neither displaces
/// nor evicts another. Thread-safe. The lane must be destroyed first.
class AuditTrail {
 public:
  AuditTrail(FileSystem& files, Lane& lane, const AccessSettings& settings);

  /// The size of the files of all logs together.
  void set_limit(std::uint64_t bytes);

  std::array<AuditLog*, 4> logs() { return {&anonymous, &denied, &access, &changes}; }
  std::array<const AuditLog*, 4> logs() const { return {&anonymous, &denied, &access, &changes}; }

  std::uint64_t dropped() const;
  /// The latest AuditLog::dropped_at().
  WallTime dropped_at() const;

  AuditLog changes;    ///< Administrative changes.
  AuditLog access;     ///< Data access that was allowed.
  AuditLog denied;     ///< Denials of authenticated users.
  AuditLog anonymous;  ///< Denials of clients without valid credentials.
};

}  // namespace ouro::security
