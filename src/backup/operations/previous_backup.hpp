// Finds the backup that a new one builds on.
#pragma once

#include "backup/repository.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

struct PreviousBackup {
  Manifest manifest{};  ///< With all its parts. Empty unless changes can be stored against it.
  std::uint64_t whole_sequence = 0;  ///< Of the cluster's newest backup that is no partial base.
};

/// Among `ids`, the newest backup of the cluster of `next` whose manifest can be read.
Result<PreviousBackup> find_previous_backup(Repository& repository,
                                            const std::vector<std::string>& ids,
                                            const Summary& next);

}  // namespace ouro::backup
