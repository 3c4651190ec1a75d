#include "api/http/version.hpp"
#include "cli/command_line.hpp"
#include "cli/commands/cluster_commands.hpp"
#include "cli/commands/engine_commands.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/commands/recover_command.hpp"
#include "cli/commands/ring_commands.hpp"
#include "cli/demo/demo.hpp"
#include "cli/exit_code.hpp"
#include "cli/heap.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/serve.hpp"
#include "runtime/frame.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>

namespace ouro::cli {
namespace {

int run(const Usage& usage) {
  fmt::print(usage.exit_code == done ? stdout : stderr, "{}", usage.text);
  return usage.exit_code;
}

int run(const ServeCommand& command) {
  use_huge_pages_for_heap();
  return run_serve(command);
}

int run(const DemoCommand& command) { return run_demo(command); }
int run(const DemoControlCommand& command) { return run_demo_control(command); }
int run(const KeyCommand& command) { return run_key_command(command); }
int run(const RingCommand& command) { return run_ring_command(command); }
int run(const ClusterCommand& command) { return run_cluster_command(command); }
int run(const RecoverCommand& command) { return run_recover_command(command); }
int run(const EngineCommand& command) { return run_engine_command(command); }
int run(const OtherCommand& command) try {
  return command.run();
} catch (const nlohmann::json::exception&) {
  say_error("cannot parse the response; the server may be a newer Ouro or another service", "");
  return failed;
}

int run(const VersionCommand& command) {
  if (command.json)
    fmt::print("{{\"version\":\"{}\",\"wire_min\":{},\"wire_max\":{},\"compiler\":\"{}\"}}\n",
               api::version(), wire_version_min, wire_version_max, __VERSION__);
  else
    fmt::print("ouro {}\n", api::version());
  return done;
}

}  // namespace
}  // namespace ouro::cli

int main(int count, char** words) {
  constexpr int standard_output = 1;
  ouro::cli::want_colours(ouro::cli::is_terminal(standard_output) &&
                          ouro::cli::environment("NO_COLOR").empty());
  const ouro::cli::Command command = ouro::cli::parse_command_line({words + 1, words + count});
  return std::visit([](const auto& chosen) { return ouro::cli::run(chosen); }, command);
}
