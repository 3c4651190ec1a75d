// Prints the results of `ouro backup`, as text or as JSON. Each function returns the exit code.
#pragma once

#include "backup/operations/catalog.hpp"
#include "backup/operations/create.hpp"
#include "backup/operations/prune.hpp"
#include "backup/operations/restore.hpp"
#include "backup/operations/verify.hpp"

#include <vector>

namespace ouro::cli {

int print_report(const backup::CreateReport& report, bool json);
int print_report(const std::vector<backup::CatalogEntry>& catalog, bool json);
int print_report(const std::vector<backup::VerifiedBackup>& backups, bool json);
int print_report(const backup::RestoreReport& report, bool json);
int print_report(const backup::PruneReport& report, bool json);

/// `how_to_continue` is the hint after an interruption or a transient error.
int print_backup_error(const Error& error, const char* how_to_continue = "repeat the command");

}  // namespace ouro::cli
