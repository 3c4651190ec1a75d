// `ouro bucket convert`, which is built from the steps of a restore.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>

namespace ouro::cli {

struct ConvertArguments {
  Reach reach{};
  std::string bucket{};
  std::string changes{};  ///< As in backup::ConvertOptions.
  unsigned workers = 4;
  bool yes = false, dry_run = false;
};

/// Returns the exit code.
int run_conversion(const ConvertArguments& arguments);

}  // namespace ouro::cli
