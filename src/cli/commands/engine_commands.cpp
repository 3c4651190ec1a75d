#include "cli/commands/engine_commands.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/encryption_commands.hpp"
#include "cli/commands/engine_report.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "engine/encryption/encrypted_file_system.hpp"
#include "engine/encryption/key_usage.hpp"
#include "engine/offline/inspect.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/system_random.hpp"
#include "node/directory_layout.hpp"
#include "server/master_keys.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>

namespace ouro::cli {
namespace {

// A node keeps two databases side by side: its own memory and the cluster's data.
bool is_node_directory(FileSystem& files, const std::string& directory) {
  return files.exists(directory + "/data") && files.exists(directory + "/meta");
}

const char* word_of(EngineCommand::What what) {
  switch (what) {
    case EngineCommand::What::dump:
      return "dump";
    case EngineCommand::What::verify:
      return "verify";
    case EngineCommand::What::stats:
      return "stats";
    case EngineCommand::What::repair:
      return "repair";
  }
  return "";
}

std::string command_line(const EngineCommand& command, const char* word,
                         const std::string& directory, const std::vector<std::string>& flags = {}) {
  std::vector<std::string> options =
      server::master_key_flags({command.key_file, command.key_command});
  options.insert(options.end(), flags.begin(), flags.end());
  return shell_command(with_operands({invoked_as(), "engine", word}, {directory}, options));
}

int run_engine_command(const EngineCommand& command) {
  net::PosixFileSystem disk;
  EngineCommand plain = command;
  while (plain.directory.size() > 1 && plain.directory.ends_with('/')) plain.directory.pop_back();
  const auto keys = server::load_master_keys(
      server::MasterKeySource{plain.key_file, plain.key_command}.or_from_environment());
  const Status unlocked =
      keys ? engine::check_master_keys(disk, plain.directory, **keys) : Status(keys.error());
  if (!unlocked) {
    say_error(unlocked.error().message, "");
    return failed;
  }
  net::SystemRandom random;
  engine::EncryptedFileSystem files(disk, *keys, random);
  switch (plain.what) {
    case EngineCommand::What::dump:
      return run_dump(files, plain);
    case EngineCommand::What::verify:
      return run_verify(files, plain);
    case EngineCommand::What::stats:
      return run_stats(files, plain);
    case EngineCommand::What::repair:
      return run_repair(files, plain);
  }
  return failed;
}

CLI::App& add_offline(CLI::App& parent, Chosen& chosen,
                      const std::shared_ptr<EngineCommand>& arguments, EngineCommand::What what,
                      const char* help) {
  const std::string word = word_of(what);
  CLI::App& command = add_command(parent, word, help, "  ouro engine " + word + " ouro-data/data");
  command
      .add_option("DIR", arguments->directory,
                  "Database directory: `data` or `meta` in a node's data directory")
      ->required();
  add_master_key_flags(command, arguments->key_file, arguments->key_command);
  command.add_flag(
      "--json", arguments->json,
      what == EngineCommand::What::dump ? "Print one JSON object per line" : "Print JSON");
  command.preparse_callback([arguments, what](std::size_t) { arguments->what = what; });
  on_chosen(command, chosen, arguments, run_engine_command);
  return command;
}

}  // namespace

void add_engine(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<EngineCommand>();
  CLI::App& command =
      add_command(app, "engine", "Inspect, verify and repair the files of a stopped node",
                  "  ouro engine stats ouro-data/data               show tables and sizes\n"
                  "  ouro engine verify ouro-data/data              check for corruption\n"
                  "  ouro engine repair ouro-data/data --dry-run    preview a repair");
  command.require_subcommand(1);
  using What = EngineCommand::What;
  CLI::App& dump = add_offline(command, chosen, arguments, What::dump, "Print the entries");
  dump.add_option("--table", arguments->table, "Print only this table")->type_name("NAME");
  dump.add_option("--from", arguments->from,
                  "Start at this key, written as dump prints it or in hexadecimal (0x...)")
      ->type_name("KEY");
  dump.add_option("--limit", arguments->limit, "Maximum number of entries to print")
      ->check(CLI::NonNegativeNumber);
  dump.add_flag("--keys-only", arguments->keys_only, "Omit values");
  add_offline(command, chosen, arguments, What::verify, "Read all files and report corruption");
  add_offline(command, chosen, arguments, What::stats,
              "Show statistics for tables, levels and the write-ahead log");
  CLI::App& repair = add_offline(command, chosen, arguments, What::repair,
                                 "Repair a corrupt database so that it can be opened");
  repair.add_flag("--dry-run", arguments->dry_run, "Show the repair plan without applying it");
  repair.add_flag("--salvage", arguments->salvage,
                  "Also recover log records that follow a corrupt region");
  repair.add_flag("--yes", arguments->yes, "Do not prompt for confirmation");
  repair
      .add_option("--tables", arguments->tables,
                  "All tables in creation order; required if no file records them")
      ->type_name("NAME[:token]")
      ->delimiter(',');
}

int run_verify(FileSystem& files, const EngineCommand& command) {
  engine::SurveyQuestion question;
  question.options.directory = command.directory;
  question.options.tables = default_tables(command.directory);
  const auto survey = engine::verify_database(files, question);
  if (!survey) return tell_engine_error(files, command, survey.error());
  const nlohmann::ordered_json report = verify_json(command.directory, *survey);
  if (!print_all(command.json ? report.dump() + "\n" : verify_text(report))) return failed;
  if (survey->damage.empty()) return done;
  say_error(command.directory + " is corrupt",
            command_line(command, "repair", command.directory, {"--dry-run"}) +
                " shows what can be recovered; other replicas may hold a complete copy");
  return failed;
}

int run_stats(FileSystem& files, const EngineCommand& command) {
  const auto inspector = engine::Inspector::open(files, command.directory);
  if (!inspector) return tell_engine_error(files, command, inspector.error());
  const nlohmann::ordered_json report = stats_json(command.directory, **inspector);
  return print_all(command.json ? report.dump() + "\n" : stats_text(report)) ? done : failed;
}

int tell_engine_error(FileSystem& files, const EngineCommand& command, const Error& error) {
  const std::string& directory = command.directory;
  if (error.code == ErrorCode::not_found && is_node_directory(files, directory)) {
    const char* const word = word_of(command.what);
    std::string choices;
    for (const char* const name : node::database_names)
      if (const std::string path = directory + "/" + name; files.exists(path))
        choices.append(choices.empty() ? "" : ", or ").append(command_line(command, word, path));
    say_error(directory + " is a node's data directory, which contains several databases",
              "specify one: " + choices);
    return wrong_usage;
  }
  std::string hint;
  if (error.code == ErrorCode::corruption && command.what != EngineCommand::What::repair &&
      command.what != EngineCommand::What::verify)
    hint = command_line(command, "verify", directory) + " reports all corruption";
  say_error(error.message, hint);
  switch (error.code) {
    case ErrorCode::not_found:
      return not_found;
    case ErrorCode::invalid_argument:
      return wrong_usage;
    default:
      return failed;
  }
}

bool print_all(const std::string& text) {
  if (print_text(text) && std::fflush(stdout) == 0) return true;
  say_error("cannot write to standard output", "");
  return false;
}

}  // namespace ouro::cli
