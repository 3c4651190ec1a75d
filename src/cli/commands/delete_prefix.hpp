// `ouro del --prefix`: deletes any number of keys, in any kind of bucket.
#pragma once

#include "cli/commands/key_commands.hpp"

namespace ouro::cli {

/// Lists the keys with `command.prefix` and deletes them in batches. Stops at the first batch in
/// which a delete fails. Returns the exit code.
int delete_prefix(const KeyCommand& command);

}  // namespace ouro::cli
