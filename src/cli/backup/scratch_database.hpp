// The scratch storage of a restore, as a database in $TMPDIR.
#pragma once

#include "backup/log/scratch.hpp"
#include "base/random.hpp"

#include <memory>

namespace ouro::cli {

/// Its files are encrypted under a key from `random` that is never stored, so those that a killed
/// process leaves behind reveal nothing.
Result<std::unique_ptr<backup::Scratch>> open_scratch_database(Random& random);

}  // namespace ouro::cli
