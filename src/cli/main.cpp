#include "api/http/version.hpp"
#include "cli/command_line.hpp"
#include "cli/commands/cluster_commands.hpp"
#include "cli/commands/engine_commands.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/commands/recover_command.hpp"
#include "cli/commands/ring_commands.hpp"
#include "cli/demo/demo.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "net/os/this_process.hpp"
#include "runtime/frame.hpp"
#include "server/serve.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>

namespace ouro::cli {
namespace {

int run(const Usage& usage) {
  if (usage.exit_code == done)
    print_text(usage.text);
  else
    prompt(usage.text);
  return usage.exit_code;
}

int run(const server::ServeCommand& command) {
  const Result<server::Config> config = server::read_config(command);
  if (config) return server::run_node(command, *config);
  say_error(config.error().message, "");
  return failed;
}

int run(const DemoCommand& command) { return run_demo(command); }
int run(const DemoControlCommand& command) { return run_demo_control(command); }
int run(const KeyCommand& command) { return run_key_command(command); }
int run(const RingCommand& command) { return run_ring_command(command); }
int run(const ClusterCommand& command) { return run_cluster_command(command); }
int run(const RecoverCommand& command) { return run_recover_command(command); }
int run(const EngineCommand& command) { return run_engine_command(command); }
int run(const OtherCommand& command) { return command.run(); }

int run(const VersionCommand& command) {
  if (command.json)
    print_text(
        fmt::format("{{\"version\":\"{}\",\"wire_min\":{},\"wire_max\":{},\"compiler\":\"{}\"}}\n",
                    api::version(), wire_version_min, wire_version_max, __VERSION__));
  else
    print_text(fmt::format("ouro {}\n", api::version()));
  return done;
}

int run_command(const Command& command) try {
  const int code = std::visit([](const auto& chosen) { return run(chosen); }, command);
  if (code != done || (std::fflush(stdout) == 0 && std::ferror(stdout) == 0)) return code;
  say_error("cannot write to standard output", "");
  return failed;
} catch (const nlohmann::json::exception& error) {
  constexpr int invalid_utf8_in_dump = 316;  // what was parsed is always valid
  if (error.id == invalid_utf8_in_dump) {
    say_error("an argument is not valid UTF-8, which JSON requires", "");
    return wrong_usage;
  }
  say_error("cannot parse the response; the server may be a newer Ouro or another service", "");
  return failed;
}

}  // namespace
}  // namespace ouro::cli

int main(int count, char** words) {
  constexpr int standard_output = 1;
  ouro::cli::want_colours(ouro::cli::is_terminal(standard_output) &&
                          ouro::net::environment("NO_COLOR").empty());
  return ouro::cli::run_command(ouro::cli::parse_command_line({words + 1, words + count}));
}
