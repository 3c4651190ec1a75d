#include "cli/commands/recover_command.hpp"

#include "base/feature.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/encryption_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/system_random.hpp"
#include "net/os/thread_lane.hpp"
#include "node/storage.hpp"
#include "node/upkeep/key_rotation.hpp"
#include "server/data_directory.hpp"
#include "server/master_keys.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <optional>

namespace ouro::cli {
namespace {

int fail(const Error& error, const std::string& hint = "") {
  say_error(error.message, hint);
  switch (error.code) {
    case ErrorCode::not_found:
      return not_found;
    case ErrorCode::invalid_argument:
      return wrong_usage;
    case ErrorCode::stale_epoch:
      return conflict;
    default:
      return failed;
  }
}

/// A node's metadata database, opened as the node itself does: refused while it runs.
struct Meta {
  net::PosixFileSystem disk;
  std::unique_ptr<FileLock> pin;
  std::optional<engine::EncryptedFileSystem> files;
  net::ThreadLane lane{"meta", net::LaneClass::foreground};
  std::unique_ptr<engine::Db> db;

  Status open(const std::string& directory, const server::MasterKeySource& source) {
    if (!disk.exists(directory + "/meta"))
      return Error{
          ErrorCode::not_found,
          directory +
              " is not a node's data directory: pass the path that the node uses as --data-dir"};
    auto pinned = disk.pin_directory(directory);
    if (!pinned) return pinned.error();
    pin = std::move(*pinned);
    const auto keys = server::load_master_keys(source.or_from_environment());
    if (!keys) return Error{ErrorCode::denied, keys.error().message};
    if (Status checked = node::check_node_keys(disk, directory, **keys); !checked) return checked;
    net::SystemRandom random;
    files.emplace(disk, *keys, random);
    if (const auto made = server::restrict_data_directory(directory); !made) return made.error();
    auto opened = node::open_meta(*files, directory, 0, lane, lane);
    if (!opened) return opened.error();
    db = std::move(*opened);
    return {};
  }
};

std::string lead_command(const RecoverCommand& command) {
  std::vector<std::string> options =
      server::master_key_flags({command.key_file, command.key_command});
  if (command.from_backup) options.emplace_back("--from-backup");
  options.emplace_back("--lead");
  return shell_command(
      with_operands({invoked_as(), "cluster", "recover"}, {command.directory}, options));
}

int print(const std::string& text) {
  print_text(text);
  return std::fflush(stdout) == 0 ? done : failed;
}

void advise_restore(const RecoverCommand& command) {
  say_lines(fmt::format(
      "\nNothing was changed. To restore the whole cluster from backups:\n"
      "  1. Stop every node, put its backup in place, and run this command on it.\n"
      "  2. On the node with the highest position (5.2 is higher than 4.61), and on no other:\n"
      "       {}\n"
      "  3. Run the command that it prints on every other node.\n"
      "  4. Start all nodes.\n"
      "The directories that the backups replace must never be started again.",
      lead_command(command)));
}

void advise(const RecoverCommand& command) {
  if (command.from_backup) return advise_restore(command);
  say_lines(fmt::format(
      "\n"
      "Nothing was changed. Continue only if a majority of these voters is permanently lost:\n"
      "  1. Stop ouro on every survivor, and run this command there.\n"
      "  2. On the survivor with the highest position (5.2 is higher than 4.61, and 4.61 is\n"
      "     higher than 4.57), and on no other:\n"
      "       {}\n"
      "  3. Run the command that it prints on every other survivor.\n"
      "  4. Start that node, then the others. Force-remove the lost nodes: ouro cluster lost "
      "NODE...\n"
      "     or, for a whole region: ouro cluster lost --region NAME\n"
      "Never start a lost node again with its old data directory.",
      lead_command(command)));
}

/// Nothing if it may go on.
std::optional<int> refused(const RecoverCommand& command, Meta& meta, const std::string& question) {
  if (!command.yes)
    if (const auto code = refusal(question)) return code;
  if (const Status same = meta.disk.verify_pins(); !same) return fail(same.error());
  return std::nullopt;
}

/// A node whose data is below the base level is not ready before the other members have started.
bool starts_together(const RecoverCommand& command, const node::Standing& standing) {
  return command.from_backup ||
         (standing.state && standing.state->feature_level < feature_level_base);
}

int lead(const RecoverCommand& command, Meta& meta, const node::Standing& standing) {
  if (const Status may = node::may_take_over(standing, command.from_backup); !may)
    return fail(may.error());
  if (!command.json) say_lines(standing_text(standing));
  const auto code = refused(
      command, meta,
      command.from_backup ? "All changes since the backups are discarded. Does this backup have "
                            "the highest position?"
                          : "Metadata changes that only the lost voters stored are discarded, "
                            "so repeat recent revocations of tokens and roles afterwards. "
                            "Does this survivor have the highest position?");
  if (code) return *code;
  if (command.from_backup)
    if (const Status accepted = node::accept_backup(*meta.db); !accepted)
      return fail(accepted.error());
  net::SystemRandom random;
  raft::GroupId group = 0;
  while (group == 0 || group == standing.log.group) group = random.next();
  const auto taken = node::take_over(*meta.db, group, command.from_backup);
  if (!taken) return fail(taken.error());
  const std::string token = takeover_text(*taken);
  if (command.json) return print(fmt::format("{{\"led\":true,\"follow\":\"{}\"}}\n", token));
  say(fmt::format(
      "This node is now the only voter. Run this on every other {}, with its own directory:",
      command.from_backup ? "node" : "survivor"));
  std::vector<std::string> words{invoked_as(), "cluster", "recover", "DIR"};
  const auto key_flags = server::master_key_flags({command.key_file, command.key_command});
  words.insert(words.end(), key_flags.begin(), key_flags.end());
  if (command.from_backup) words.emplace_back("--from-backup");
  words.insert(words.end(), {"--follow", token});
  const int printed = print(shell_command(words) + "\n");
  say(starts_together(command, standing)
          ? "Then start all nodes."
          : "Then start this node. When it is ready, start the others.");
  return printed;
}

int follow(const RecoverCommand& command, Meta& meta, const node::Standing& standing) {
  const Result<node::Takeover> leader = parse_takeover(command.follow);
  if (!leader) return fail(leader.error());
  const Status may = node::may_wait_for(standing, *leader, command.accept_log_loss);
  if (!may)
    return fail(may.error(), may.error().code == ErrorCode::stale_epoch
                                 ? "pass --accept-log-loss to follow it anyway"
                                 : "");
  if (!command.json) say_lines(standing_text(standing));
  if (const auto code = refused(command, meta, "Discard this node's metadata log?")) return *code;
  if (command.from_backup)
    if (const Status accepted = node::accept_backup(*meta.db); !accepted)
      return fail(accepted.error());
  const Status waits = node::wait_for(*meta.db, *leader, command.accept_log_loss);
  if (!waits) return fail(waits.error());
  if (command.json) return print("{\"follows\":true}\n");
  say(starts_together(command, standing)
          ? "This node will copy the metadata from the new leader. Start all nodes "
            "once each has been prepared."
          : "This node will copy the metadata from the new leader. Start it once "
            "the leader is ready.");
  return done;
}

int run_recover_command(const RecoverCommand& command) {
  Meta meta;
  const server::MasterKeySource keys{command.key_file, command.key_command};
  if (const Status opened = meta.open(command.directory, keys); !opened)
    return fail(opened.error());
  const Result<node::Standing> standing = node::look(*meta.db);
  if (!standing) return fail(standing.error());
  if (command.lead) return lead(command, meta, *standing);
  if (!command.follow.empty()) return follow(command, meta, *standing);
  if (command.json) return print(standing_json(*standing) + "\n");
  const int printed = print(standing_text(*standing));
  if (printed == done) advise(command);
  return printed;
}

}  // namespace

void add_cluster_recover(CLI::App& cluster, Chosen& chosen) {
  const auto recover = std::make_shared<RecoverCommand>();
  CLI::App& command = add_command(
      cluster, "recover", "Recover from the loss of most voters, or restore a cluster from backups",
      "  ouro cluster recover ouro-data                     show this node's state and the steps\n"
      "  ouro cluster recover ouro-data --lead              on the survivor with the highest "
      "position\n"
      "  ouro cluster recover ouro-data --follow 1f2e@4.57  on the others, as printed by --lead\n"
      "  ouro cluster recover ouro-data --from-backup       the same for restored directories");
  command.add_option("DIR", recover->directory, "Data directory of a stopped node")->required();
  auto* const lead = command.add_flag("--lead", recover->lead,
                                      "Make this node the only voter of a new metadata group");
  command
      .add_option("--follow", recover->follow,
                  "Discard this node's metadata log and follow the group that --lead printed")
      ->type_name("GROUP")
      ->excludes(lead);
  command.add_flag("--from-backup", recover->from_backup,
                   "All nodes were restored from copies of their data directories");
  command.add_flag("--accept-log-loss", recover->accept_log_loss,
                   "Follow even a leader whose log is behind this node's");
  add_master_key_flags(command, recover->key_file, recover->key_command);
  command.add_flag("--yes", recover->yes, "Do not prompt for confirmation");
  command.add_flag("--json", recover->json, "Print JSON");
  on_chosen(command, chosen, recover, run_recover_command);
}

}  // namespace ouro::cli
