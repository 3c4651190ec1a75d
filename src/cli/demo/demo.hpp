// `ouro demo`: a whole cluster on this machine, one process per node.
#pragma once

#include "cli/commands/command_set.hpp"
#include "cli/demo/demo_plan.hpp"

#include <memory>
#include <string>

namespace ouro::cli {

/// `ouro demo kill|start|freeze|thaw NODE`, `ouro demo cut [REGION]`, `ouro demo restore` and `ouro
/// demo status`.
struct DemoControlCommand {
  enum class What { kill, start, freeze, thaw, status, cut, restore } what = What::status;
  std::string node;  ///< Or a region.
  std::string dir = "./ouro-demo";
  bool json = false;
};

/// Declares them below `group`. `demo` has the --dir that precedes their word.
void add_demo_controls(CLI::App& group, Chosen& chosen, const std::shared_ptr<DemoCommand>& demo);

}  // namespace ouro::cli
