#include "cli/backup/backup_commands.hpp"

#include "backup/emptied_destination.hpp"
#include "backup/http_cluster.hpp"
#include "backup/log/follow.hpp"
#include "backup/operations/restore_missing.hpp"
#include "cli/backup/backup_report.hpp"
#include "cli/backup/destination.hpp"
#include "cli/backup/last_backup.hpp"
#include "cli/backup/process_environment.hpp"
#include "cli/backup/restore_options.hpp"
#include "cli/backup/scratch_database.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "cluster/state/tables.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/types/member_key.hpp"
#include "net/os/this_process.hpp"
#include "runtime/timestamp.hpp"
#include "server/config.hpp"
#include "server/master_keys.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <map>
#include <optional>
#include <type_traits>

#include <filesystem>

namespace ouro::cli {
namespace {

struct BackupArguments {
  Reach reach;
  DestinationArguments destination;
  std::string key_file;
  unsigned workers = 4;
  unsigned lock_ttl_seconds = 60;
  bool yes = false;
  bool only_missing = false;
  std::uint64_t interval_seconds = 10;
  const char* how_to_continue = "repeat the command to continue";
  backup::CreateOptions create;
  backup::RestoreOptions restore;
  backup::PruneOptions prune;
};

Result<std::shared_ptr<const Keyring>> load_backup_keys(const std::string& file) {
  if (file.empty()) return std::shared_ptr<const Keyring>();
  server::disable_core_dumps();
  auto keys = server::load_master_keys({file});
  if (!keys) return Error{ErrorCode::invalid_argument, keys.error().message};
  return keys;
}

/// Opens the destination, runs `operation(repository, environment)` and prints its result.
template <class Operation>
int run_with_keys(const BackupArguments& arguments, const Keyring* keys,
                  const Operation& operation) {
  ProcessEnvironment process;
  const auto store = open_destination(arguments.destination, process);
  if (!store) return print_backup_error(store.error());
  backup::Repository repository(**store, process, keys,
                                std::chrono::seconds(arguments.lock_ttl_seconds));
  std::optional<decltype(operation(repository, process))> result;
  process.run(&repository.lock(), [&] { result.emplace(operation(repository, process)); });
  if (!*result) return print_backup_error(result->error(), arguments.how_to_continue);
  if constexpr (std::is_same_v<decltype(operation(repository, process)), Status>)
    return done;
  else
    return print_report(**result, arguments.reach.json);
}

template <class Operation>
int run_on_destination(const BackupArguments& arguments, const Operation& operation) {
  const auto keys = load_backup_keys(arguments.key_file);
  if (!keys) return print_backup_error(keys.error());
  return run_with_keys(arguments, keys->get(), operation);
}

int tell_cluster_error(const Error& error) {
  if (error.code != ErrorCode::denied) return tell_failure(error, false);
  say_error(error.message,
            "pass the token of a user with the verb backup: --token-file or OURO_TOKEN");
  return denied;
}

Status check_active_key(const BackupArguments& arguments, const backup::Repository& repository) {
  if (!arguments.key_file.empty() && repository.active_key() == nullptr)
    return Error{ErrorCode::invalid_argument, "the key file has no key for encrypting"};
  return {};
}

int run_backup_create(BackupArguments& arguments) {
  const auto cluster = backup_cluster(arguments.reach);
  if (!cluster) return tell_cluster_error(cluster.error());
  arguments.create.workers = arguments.workers;
  arguments.create.destination = recorded_destination(arguments.destination.destination);
  arguments.how_to_continue = "repeat the command; with --resume it skips what was already read";
  std::optional<backup::Summary> created;
  const int code = run_on_destination(
      arguments,
      [&](backup::Repository& repository, ProcessEnvironment&) -> Result<backup::CreateReport> {
        if (const Status keyed = check_active_key(arguments, repository); !keyed)
          return keyed.error();
        auto report = backup::create_backup(**cluster, repository, arguments.create);
        if (report) created = report->summary;
        return report;
      });
  // Recording a backup that lacks a region or a bucket would hide that complete ones have stopped.
  if (created && created->covers_cluster())
    record_last_backup(arguments.reach, *created, arguments.destination.destination);
  if (code != done || !created || !backup::has_emptied_mark(created->id)) return code;
  say_error("the backup was taken, but may be on another disk than the earlier ones",
            "mount the destination, or run ouro api DELETE /v1/backup/last if you emptied it");
  return failed;
}

int run_backup_follow(BackupArguments& arguments) {
  const auto cluster = backup_cluster(arguments.reach, /*follows_rebuild=*/true);
  if (!cluster) return tell_cluster_error(cluster.error());
  const std::string& destination = arguments.destination.destination;
  backup::FollowOptions options{.interval = std::chrono::seconds(arguments.interval_seconds),
                                .destination = recorded_destination(destination),
                                .base = arguments.create};
  options.base.workers = arguments.workers;
  options.on_base = [&](const backup::Summary& base) {
    if (base.covers_cluster()) record_last_backup(arguments.reach, base, destination);
  };
  const auto read_keys = [&] { return load_backup_keys(arguments.key_file); };
  const auto keys = read_keys();
  if (!keys) return print_backup_error(keys.error());
  const auto rotation = *keys ? std::make_unique<backup::KeyRotation>(**keys, read_keys) : nullptr;
  const auto follow = [&](backup::Repository& repository, ProcessEnvironment&) {
    const Status keyed = check_active_key(arguments, repository);
    return keyed ? backup::follow_changes(**cluster, repository, options, rotation.get()) : keyed;
  };
  return run_with_keys(arguments, rotation ? &rotation->keys() : nullptr, follow);
}

Result<BackupListing> list_destination(backup::Repository& repository,
                                       ProcessEnvironment& /*process*/) {
  Result<std::vector<backup::CatalogEntry>> catalog = backup::list_backups(repository);
  if (!catalog) return catalog.error();
  std::vector<std::string> complete;
  for (const backup::CatalogEntry& entry : *catalog)
    if (entry.complete()) complete.push_back(entry.summary.id);
  auto ranges = backup::list_ranges(repository, complete);
  if (!ranges) return ranges.error();
  return BackupListing{backup::with_missed_of_parts(*std::move(catalog)), *std::move(ranges)};
}

Result<BackupVerification> verify_destination(backup::Repository& repository,
                                              const BackupArguments& arguments) {
  auto backups = backup::verify_backups(repository, arguments.restore.backup, arguments.workers);
  if (!backups) return backups.error();
  std::vector<backup::Summary> bases;
  for (const backup::VerifiedBackup& each : *backups) bases.push_back(each.summary);
  auto logs =
      backup::verify_logs(repository, bases, arguments.workers, arguments.restore.backup.empty());
  if (!logs) return logs.error();
  return BackupVerification{*std::move(backups), *std::move(logs)};
}

/// The value of --at. A time without an offset would be hours off for most users.
std::optional<WallTime> parse_restore_time(const std::string& text) {
  if (text == "latest") return backup::latest_time;
  return parse_rfc3339(text);
}

int run_backup_restore(BackupArguments& arguments) {
  backup::RestoreOptions& options = arguments.restore;
  if (const auto wrong = kv::check_name({options.rename, "key"}); wrong && !options.rename.empty())
    return print_backup_error({ErrorCode::invalid_argument, "--as: " + wrong->detail});
  if (!options.table.empty() && !options.rename.empty() &&
      !ouro::cluster::is_table_name(options.rename))
    return print_backup_error({ErrorCode::invalid_argument,
                               "--as: a table name has 3 to 255 letters, digits, '_', '.' or '-'"});
  const auto cluster = backup_cluster(arguments.reach);
  if (!cluster) return tell_cluster_error(cluster.error());
  options.workers = arguments.workers;
  options.destination = recorded_destination(arguments.destination.destination);
  kv::append_escaped(options.escaped_prefix, options.prefix);
  if (options.exact) options.escaped_prefix += kv::name_terminator;
  return run_on_destination(
      arguments, [&](backup::Repository& repository, ProcessEnvironment& process) {
        options.may_replace = [&](const std::vector<std::string>& buckets) {
          std::string keys = options.prefix.empty()
                                 ? "all keys"
                                 : "the keys with the prefix " + escaped(options.prefix);
          if (options.exact) keys = "the key " + escaped(options.prefix);
          if (!options.table.empty())
            keys = "table " + escaped(options.rename.empty() ? options.table : options.rename);
          return arguments.yes ||
                 (is_terminal(STDIN_FILENO) &&
                  process.confirm(fmt::format("Delete {} of {} and restore the backup's?", keys,
                                              fmt::join(buckets, ", "))));
        };
        options.make_scratch = [&process] { return open_scratch_database(process); };
        options.open_followed = [&](const std::string& recorded) {
          return open_recorded_destination(recorded, arguments.destination, process);
        };
        if (arguments.only_missing) return backup::restore_missing(**cluster, repository, options);
        return backup::restore_backup(**cluster, repository, options);
      });
}

Result<backup::ClusterIdentity> identify_cluster(const Reach& reach,
                                                 backup::Environment& environment) {
  const auto cluster = backup_cluster(reach);
  if (!cluster) return cluster.error();
  const Result<backup::ClusterInfo> info =
      backup::with_retries(environment, [&] { return (*cluster)->info(); });
  if (!info) return info.error();
  return backup::ClusterIdentity{info->id, info->founding};
}

int run_backup_prune(BackupArguments& arguments) {
  backup::PruneOptions& options = arguments.prune;
  if (options.keep == 0 && options.keep_within_seconds == 0)
    return print_backup_error({ErrorCode::invalid_argument, "--keep or --keep-within is required"});
  options.workers = arguments.workers;
  // A node that merely runs on this machine does not say whose backups the user means.
  const bool names_node =
      arguments.reach.connection.node_given || !net::environment("OURO_NODE").empty();
  return run_on_destination(
      arguments, [&](backup::Repository& repository, ProcessEnvironment& process) {
        if (names_node)
          options.own_cluster = [&] { return identify_cluster(arguments.reach, process); };
        return backup::prune_backups(repository, options);
      });
}

/// A subcommand with the options that all share.
CLI::App& add_backup_command(CLI::App& group, BackupArguments& arguments, const std::string& word,
                             const std::pair<const char*, const char*>& help_and_examples) {
  CLI::App& command = add_command(group, word, help_and_examples.first, help_and_examples.second);
  DestinationArguments& where = arguments.destination;
  add_destination(command, where);
  const auto add = [&command](const char* name, std::string& value, const char* type,
                              const char* help) {
    command.add_option(name, value, help)->type_name(type);
  };
  add("--key-file", arguments.key_file, "FILE",
      word == "prune" ? "Accepted, but this command needs no key"
                      : "The backup's encryption key, from ouro encryption keygen");
  add_s3_options(command, where);
  if (word != "follow")
    command.add_flag("--json", arguments.reach.json, "Print the result as JSON");
  if (word == "list") return command;
  command.add_option("--parallel", arguments.workers, "Number of parallel transfers")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  command
      .add_option("--lock-ttl", arguments.lock_ttl_seconds,
                  "Seconds after which this run's lock expires if the run is killed or paused")
      ->check(CLI::Range(2, 86'400))
      ->capture_default_str();
  return command;
}

CLI::AsNumberWithUnit backup_time_in_seconds() {
  const std::map<std::string, std::uint64_t> units{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}};
  // The unit is required and case-sensitive: 7 is not seven seconds, and 6M is not six minutes.
  CLI::AsNumberWithUnit seconds(units, CLI::AsNumberWithUnit::UNIT_REQUIRED);
  seconds.description("");  // or the help shows it
  return seconds;
}

/// Those of create that follow has too.
void add_create_options(CLI::App& command, const std::shared_ptr<BackupArguments>& arguments) {
  command.add_flag("--allow-unencrypted", arguments->create.allow_unencrypted,
                   "Write an unencrypted backup of a cluster that encrypts at rest");
  command
      .add_option_function<std::string>(
          "--scope",
          [arguments](const std::string& scope) { arguments->create.local = scope == "local"; },
          "each (default): fail if a region is unreachable; local: back up without that region")
      ->check(CLI::IsMember({"each", "local"}))
      ->type_name("SCOPE");
  add_node(command, arguments->reach);
}

void add_backup_create(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command =
      add_backup_command(group, *arguments, "create",
                         {"Back up all buckets, users and roles of a running cluster",
                          "  ouro backup create /mnt/backups\n  ouro backup create "
                          "s3://backups/prod --key-file backup.key"});
  command.add_flag(
      "--resume", arguments->create.resume,
      "Skip the ranges that an interrupted backup finished; the backup dates from that run");
  command
      .add_option("--exclude-bucket", arguments->create.excluded,
                  "Leave out this bucket, such as one that cannot be read; may be repeated")
      ->type_name("BUCKET")
      ->allow_extra_args(false);
  add_create_options(command, arguments);
  on_chosen(command, chosen, [arguments] { return run_backup_create(*arguments); });
}

void add_backup_follow(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command =
      add_backup_command(group, *arguments, "follow",
                         {"Save every change of the buckets that set history, until stopped",
                          "  ouro backup follow /mnt/backups"});
  command
      .add_option("--interval", arguments->interval_seconds,
                  "Time between writes to the destination, 1s to 2m; 10s by default")
      ->type_name("TIME")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{120}))
      ->transform(backup_time_in_seconds());
  add_create_options(command, arguments);
  on_chosen(command, chosen, [arguments] { return run_backup_follow(*arguments); });
}

void add_backup_restore(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command = add_backup_command(group, *arguments, "restore",
                                         {"Restore a backup into a running cluster",
                                          "  ouro backup restore /mnt/backups\n  ouro backup "
                                          "restore /mnt/backups --bucket carts --as carts-old"});
  backup::RestoreOptions& options = arguments->restore;
  add_restore_selection(command, options);
  command.add_flag("--users", options.access,
                   "Also restore users and roles; tokens are never restored");
  command.add_flag("--first-region", options.first_region,
                   "Store buckets in the first region if the cluster lacks one of their regions");
  command.add_flag("--yes", arguments->yes, "Replace the keys of buckets that are not empty");
  command
      .add_option_function<std::string>(
          "--at",
          [arguments](const std::string& text) {
            arguments->restore.at = parse_restore_time(text);
          },
          "Restore the followed buckets to this time, or to the latest")
      ->type_name("TIME")
      ->check([](const std::string& text) {
        return std::string(
            parse_restore_time(text)
                ? ""
                : "must be latest, or a time with a UTC offset, such as 2027-01-05T14:03:00Z");
      });
  command
      .add_flag("--only-missing", arguments->only_missing,
                "Write only the keys that do not exist, and delete nothing")
      ->excludes("--users");
  add_restore_safeguards(command, options);
  add_node(command, arguments->reach);
  command.callback([&command, &chosen, arguments] {
    arguments->restore.whole_restore_command = whole_restore_command(command);
    chosen.action = [arguments] { return run_backup_restore(*arguments); };
  });
}

void add_backup_list(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command =
      add_backup_command(group, *arguments, "list",
                         {"List the backups at a destination", "  ouro backup list /mnt/backups"});
  on_chosen(command, chosen, [arguments] {
    if (const Status named = check_destination(arguments->destination); !named)
      return print_backup_error(named.error());
    const std::string& place = arguments->destination.destination;
    std::error_code error;
    if (!place.empty() && !place.contains("://") && !std::filesystem::exists(place, error) &&
        !error)
      return print_backup_error({ErrorCode::not_found, "there is no directory " + place});
    return run_on_destination(*arguments, list_destination);
  });
}

void add_backup_verify(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command =
      add_backup_command(group, *arguments, "verify",
                         {"Read backups completely and name damaged or missing chunks",
                          "  ouro backup verify /mnt/backups"});
  command
      .add_option("--backup", arguments->restore.backup,
                  "Id or number of the backup; all by default")
      ->type_name("ID");
  on_chosen(command, chosen, [arguments] {
    return run_on_destination(*arguments, [&](backup::Repository& repository, ProcessEnvironment&) {
      return verify_destination(repository, *arguments);
    });
  });
}

void add_backup_prune(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BackupArguments>();
  CLI::App& command = add_backup_command(group, *arguments, "prune",
                                         {"Delete old backups and the chunks that only they use",
                                          "  ouro backup prune /mnt/backups --keep 7"});
  command.add_option("--keep", arguments->prune.keep, "Number of complete backups to keep")
      ->check(CLI::Range(1, 1'000'000));
  command
      .add_option("--keep-within", arguments->prune.keep_within_seconds,
                  "Also keep the backups within this time of the cluster's newest: 36h, 30d")
      ->type_name("TIME")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{36'500} * 86'400))
      ->transform(backup_time_in_seconds());
  command.add_flag("--dry-run", arguments->prune.dry_run, "Show what would be deleted");
  CLI::Option* const cluster = command.add_option_function<std::string>(
      "--cluster",
      [arguments](const std::string& id) { arguments->prune.cluster = server::parse_hex(id); },
      "Prune only the cluster with this founding id or cluster id, instead of that of --node");
  cluster->type_name("ID")->check([](const std::string& id) {
    return std::string(server::parse_hex(id) ? "" : "must be an id from ouro backup list");
  });
  command
      .add_flag("--all-clusters", arguments->prune.all_clusters,
                "Prune the backups of every cluster at the destination")
      ->excludes(cluster);
  add_node(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return run_backup_prune(*arguments); });
}

}  // namespace

void add_backup(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(
      app, "backup", "Back up and restore the cluster's data",
      "  ouro backup create /mnt/backups            take a backup of the running cluster\n"
      "  ouro backup restore /mnt/backups           restore the latest one\n"
      "  ouro backup prune /mnt/backups --keep 7    delete all but the newest seven");
  group.require_subcommand(1);
  for (const auto add : {add_backup_create, add_backup_follow, add_backup_list, add_backup_verify,
                         add_backup_restore, add_backup_prune})
    add(group, chosen);
}

Result<std::unique_ptr<backup::Cluster>> backup_cluster(const Reach& reach, bool follows_rebuild) {
  const Result<client::Client> client = client_for(reach);
  if (!client) return client.error();
  auto cluster =
      backup::make_http_cluster(*client, ProcessEnvironment::was_interrupted, follows_rebuild);
  // A wrong address or token fails at once, without the retries of a running operation.
  if (const auto info = cluster->info(); !info && info.error().code != ErrorCode::busy)
    return info.error();
  return cluster;
}

}  // namespace ouro::cli
