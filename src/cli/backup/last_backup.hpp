// Records a successful backup in its cluster, which monitors the age of the last one.
#pragma once

#include "backup/format/manifest.hpp"
#include "cli/commands/command_set.hpp"

#include <string>

namespace ouro::cli {

/// The command's argument as printable UTF-8 within the metadata's limit.
std::string recorded_destination(const std::string& destination);

/// `destination` is the command's argument. The backup is valid without the record, so a failure
/// is only a warning on standard error.
void record_last_backup(const Reach& reach, const backup::Summary& summary,
                        const std::string& destination);

}  // namespace ouro::cli
