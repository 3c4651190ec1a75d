// Prints the results of `ouro backup`, as text or as JSON. Each function returns the exit code.
#pragma once

#include "backup/log/log_catalog.hpp"
#include "backup/operations/catalog.hpp"
#include "backup/operations/create.hpp"
#include "backup/operations/prune.hpp"
#include "backup/operations/restore.hpp"
#include "backup/operations/verify.hpp"

#include <vector>

namespace ouro::cli {

struct BackupListing {
  std::vector<backup::CatalogEntry> catalog{};
  std::vector<backup::RestorableRange> ranges{};
};

struct BackupVerification {
  std::vector<backup::VerifiedBackup> backups{};
  backup::VerifiedLogs logs{};
};

int print_report(const backup::CreateReport& report, bool json);
int print_report(const BackupListing& listing, bool json);
int print_report(const BackupVerification& verified, bool json);
int print_report(const backup::RestoreReport& report, bool json);
int print_report(const backup::PruneReport& report, bool json);

/// `how_to_continue` is the hint after an interruption or a transient error.
int print_backup_error(const Error& error, const char* how_to_continue = "repeat the command");

}  // namespace ouro::cli
