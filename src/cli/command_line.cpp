#include "cli/command_line.hpp"

#include "api/http/version.hpp"
#include "cli/arguments.hpp"
#include "cli/backup/backup_commands.hpp"
#include "cli/commands/access_commands.hpp"
#include "cli/commands/cluster_examples.hpp"
#include "cli/commands/command_doc.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/encryption_commands.hpp"
#include "cli/commands/interchange_commands.hpp"
#include "cli/commands/serve_flags.hpp"
#include "cli/commands/strong_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/terminal_text.hpp"
#include "net/os/this_process.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>

namespace ouro::cli {
namespace {

const std::string shown_in_every_help = "Print this help and exit";

/// One command: its parser, its values, and what they make once it was chosen.
struct Parser {
  CLI::App app{"Ouro, a peer-to-peer key-value store.", "ouro"};
  server::ServeCommand serve;
  DemoCommand demo;
  DemoControlCommand control;
  KeyCommand key;
  RingCommand ring;
  ClusterCommand cluster;
  RecoverCommand recover;
  EngineCommand engine;
  VersionCommand version;
  Command chosen = Usage{};
  Chosen other;

  Parser();
  void put_under(const std::string& heading);
  void add_serve();
  void add_demo();
  void add_control(CLI::App& demo_app, const std::string& word, const std::string& help,
                   DemoControlCommand::What what);
  void add_key(const std::string& word, const std::string& help, KeyCommand::What what);
  void add_ring();
  void add_cluster();
  void add_stages(CLI::App& parent);
  void add_recover(CLI::App& parent);
  CLI::App& add_operation(CLI::App& parent, const std::string& word, const std::string& help,
                          ClusterCommand::What what);
  void add_engine();
  void add_repair(CLI::App& command);
  CLI::App& add_offline(CLI::App& parent, const std::string& word, const std::string& help,
                        EngineCommand::What what);
  void add_version();
};

Parser::Parser() {
  app.set_help_flag("-h,--help", shown_in_every_help);
  app.set_version_flag("-V,--version", "ouro " + std::string(api::version()),
                       "Print the version and exit");
  app.require_subcommand(1);
  app.footer(
      "  ouro demo --nodes 3                        start three local nodes\n"
      "  ouro put cities lisbon '{\"country\":\"PT\"}'  store a value\n"
      "  ouro get cities lisbon                     read it back\n"
      "  ouro ring locate cities lisbon             show its replicas\n"
      "  ouro cluster status                        show the state of each node");
  add_demo();
  add_serve();
  put_under("Getting started");
  add_key("get", "Read a value and write its bytes to standard output", KeyCommand::What::get);
  add_key("put", "Store a value", KeyCommand::What::put);
  add_key("del", "Delete a key", KeyCommand::What::del);
  for (const auto add : {add_edit, add_scans, add_watch, add_buckets, add_export, add_import})
    add(app, other);
  put_under("Keys and buckets");
  add_strong_commands(app, other);
  put_under("Strong buckets");
  add_cluster();
  add_ring();
  for (const auto add :
       {add_inspection, add_operations, add_top, add_doctor, add_backup, add_bench})
    add(app, other);
  put_under("Cluster administration");
  add_access(app, other);
  put_under("Access control");
  add_config(app, other);
  add_encryption(app, other);
  add_security(app, other);
  add_engine();
  put_under("Configuration and storage");
  add_shell(app, other);
  add_version();
  put_under("Other commands");
}

/// Groups the commands that have no heading yet in the help.
void Parser::put_under(const std::string& heading) {
  const std::string none = CLI::App().get_group();
  for (CLI::App* const command : app.get_subcommands([](CLI::App*) { return true; }))
    if (command->get_group() == none) command->group(heading);
}

void Parser::add_serve() {
  CLI::App& command =
      add_command(app, "serve", "Run a node in the foreground",
                  "  ouro serve                                 one node, data in ./ouro-data\n"
                  "  ouro serve --config ouro.toml              a node of a cluster\n"
                  "  ouro serve --join 10.0.0.1:7170 --bind 10.0.0.4 --security-dir /etc/ouro\n"
                  "                                             join that node's cluster\n"
                  "  ouro serve --data-dir /var/lib/ouro --http-port 8080");
  add_settings(command, serve);
  command.callback([this] { chosen = serve; });
}

void Parser::add_demo() {
  CLI::App& command =
      add_command(app, "demo", "Run a local demo cluster",
                  "  ouro demo --nodes 3                        start three nodes\n"
                  "  ouro demo --load                           also generate sample traffic\n"
                  "  ouro demo kill n2                          kill -9 one of them\n"
                  "  ouro demo start n2                         start it again");
  command.add_option("--nodes", demo.nodes, "Number of nodes [3]")->check(CLI::Range(1, 32));
  command.add_option("--dir", demo.dir, "Directory for the data of all nodes")
      ->capture_default_str();
  command.add_option("--http-port", demo.http_port, "HTTP port of the first node [7070]")
      ->check(CLI::Range(1, 65535));
  command.add_option("--peer-port", demo.peer_port, "Peer port of the first node [7170]")
      ->check(CLI::Range(1, 65535));
  command
      .add_option("--load", demo.load,
                  "Generate sample traffic at this many requests per second [100]")
      ->expected(0, 1)
      ->default_str("100")
      ->check(CLI::Range(1, 1000));
  command.add_flag("--secure", demo.secure,
                   "Turn on TLS, authentication, encryption at rest and the audit log");
  command.add_flag("--json", demo.json, "Print one JSON object per line");
  command.require_subcommand(0, 1);
  using What = DemoControlCommand::What;
  add_control(command, "kill", "Kill a node immediately (kill -9)", What::kill);
  add_control(command, "start", "Restart a stopped node", What::start);
  add_control(command, "status", "Show the nodes", What::status);
  command.callback([this, &command] {
    if (command.get_subcommands().empty()) chosen = demo;
  });
}

void Parser::add_control(CLI::App& demo_app, const std::string& word, const std::string& help,
                         DemoControlCommand::What what) {
  const bool has_node = what != DemoControlCommand::What::status;
  CLI::App& command =
      add_command(demo_app, word, help, "  ouro demo " + word + (has_node ? " n2" : ""));
  if (has_node) command.add_option("NODE", control.node, "Node name")->required();
  auto* const dir = command.add_option("--dir", control.dir, "Directory of the running demo");
  dir->capture_default_str();
  if (!has_node) command.add_flag("--json", control.json, "Print one JSON object per line");
  command.callback([this, what, dir] {
    control.what = what;
    if (dir->empty()) control.dir = demo.dir;  // `ouro demo --dir D kill n2` means the same
    chosen = control;
  });
}

void Parser::add_key(const std::string& word, const std::string& help, KeyCommand::What what) {
  const bool puts = what == KeyCommand::What::put;
  const bool gets = what == KeyCommand::What::get;
  CLI::App& command = add_command(
      app, word, help,
      puts ? "  ouro put cities lisbon '{\"country\":\"PT\"}' --content-type application/json\n"
             "  ouro put pictures cat @cat.png --content-type image/png\n"
             "  date | ouro put notes now -"
           : "  ouro " + word + " cities lisbon\n  ouro " + word +
                 " cities lisbon --node 127.0.0.1:7071,127.0.0.1:7072");
  command.add_option("BUCKET", key.bucket, "Letters, digits, '.', '_' and '-'")->required();
  command.add_option("KEY", key.key, "1 to 4096 bytes; may contain slashes")->required();
  if (puts) {
    command.add_option("VALUE", key.value, "Text, @FILE, or - for standard input")->required();
    command.add_option("--content-type", key.content_type, "Media type to store with the value");
    add_ttl_or_keep(command, key.ttl_seconds, key.keep_ttl);
  }
  add_connection(command, key.nodes, key.connection);
  if (gets)
    command.add_option("-r", key.r, "Number of replicas that must respond");
  else
    command.add_option("-w", key.w, "Number of replicas that must acknowledge the write");
  command.add_option("--consistency", key.consistency, "Consistency level")
      ->check(CLI::IsMember({"one", "quorum", "all", "strict"}));
  if (!gets)
    command.add_option(
        "--context", key.context,
        "Context from an earlier read; only the versions that it covers are replaced");
  if (!gets) add_write_conditions(command, key, puts);
  add_timeout(command, key.timeout_ms, 60'000);
  if (gets) command.add_flag("--siblings", key.siblings, "Print concurrent values as JSON");
  command.add_flag("-v,--verbose", key.verbose,
                   "Print details, such as the context, to standard error");
  command.add_flag("--json", key.json, "Print the response as JSON, including the context");
  command.add_flag("--curl", key.curl,
                   "Print the equivalent curl command instead of sending the request");
  command.callback([this, what] {
    key.what = what;
    chosen = key;
  });
}

void Parser::add_ring() {
  CLI::App& command = add_command(app, "ring", "Show data placement on the ring",
                                  "  ouro ring show\n  ouro ring locate cities lisbon");
  command.require_subcommand(1);
  CLI::App& show =
      add_command(command, "show", "Show the nodes and the arcs (partitions) that they own",
                  "  ouro ring show\n  ouro ring show --json");
  CLI::App& locate = add_command(command, "locate", "Show which nodes store a key",
                                 "  ouro ring locate cities lisbon");
  locate.add_option("BUCKET", ring.bucket)->required();
  locate.add_option("KEY", ring.key)->required();
  CLI::App& what_if = add_command(
      command, "what-if", "Predict the effect of node failures or of a topology change",
      "  ouro ring what-if --down n1 --down n2      availability with two nodes down\n"
      "  ouro ring what-if --join b --join b:2      data moved to two new nodes in zone b\n"
      "  ouro ring what-if --leave n3");
  auto* const down = what_if.add_option("--down", ring.down, "Assume that this node is down");
  what_if
      .add_option("--join", ring.join,
                  "Assume that a node joins in this zone, with an optional weight")
      ->type_name("ZONE[:WEIGHT]")
      ->excludes(down);
  what_if.add_option("--leave", ring.leave, "Assume that this node leaves")->excludes(down);
  for (CLI::App* const each : {&show, &locate, &what_if}) {
    add_connection(*each, ring.nodes, ring.connection);
    each->add_flag("--json", ring.json, "Print the JSON response");
    each->add_flag("--curl", ring.curl,
                   "Print the equivalent curl command instead of sending the request");
  }
  show.callback([this] { chosen = ring; });
  what_if.callback([this] {
    ring.what_if = true;
    chosen = ring;
  });
  locate.callback([this] {
    ring.locate = true;
    chosen = ring;
  });
}

void Parser::add_cluster() {
  CLI::App& command = add_command(
      app, "cluster", "Show cluster status; stage, plan and commit topology changes",
      "  ouro cluster status                        show members and the running change\n"
      "  ouro cluster leave n2                      stage the removal of n2\n"
      "  ouro cluster plan                          preview the staged changes\n"
      "  ouro cluster commit --plan HASH            start the rebalance\n"
      "  ouro cluster status -f                     follow it until it completes");
  command.require_subcommand(1);
  using What = ClusterCommand::What;
  CLI::App& status =
      add_operation(command, "status", "Show members and topology changes", What::status);
  status.add_flag("-f,--follow", cluster.follow, "Follow the running change until it completes");
  add_operation(command, "join", "Show the nodes waiting to join, and how to add more", What::join);
  add_stages(command);
  add_operation(command, "plan", "Preview the data movement for the staged changes", What::plan);
  CLI::App& commit =
      add_operation(command, "commit", "Commit a plan and start the rebalance", What::commit);
  commit.add_option("--plan", cluster.plan, "Hash printed by ouro cluster plan")
      ->required()
      ->type_name("HASH");
  commit.add_flag("--yes", cluster.yes, "Do not prompt for confirmation");
  commit.add_flag("-f,--follow", cluster.follow, "Follow the change until it completes");
  CLI::App& abort = add_operation(
      command, "abort", "Abort the running topology change and roll it back", What::abort);
  abort.add_option("--change", cluster.change, "Abort only if the running change has this ID");
  CLI::App& twice =
      add_operation(command, "double", "Double the number of arcs (partitions); moves no data",
                    What::double_arcs);
  twice.add_flag("--dry-run", cluster.dry_run, "Show the result without applying it");
  twice.add_option("--to", cluster.arcs, "Proceed only if this is the resulting number of arcs")
      ->type_name("ARCS");
  twice.add_flag("--yes", cluster.yes, "Do not prompt for confirmation");
  CLI::App& level =
      add_operation(command, "feature-level", "Raise the cluster's feature level; cannot be undone",
                    What::feature_level);
  level
      .add_option("LEVEL", cluster.level,
                  "New feature level; ouro cluster status shows the current one")
      ->required();
  add_recover(command);
}

void Parser::add_recover(CLI::App& parent) {
  CLI::App& command = add_command(
      parent, "recover", "Recover from the loss of most voters, or restore a cluster from backups",
      "  ouro cluster recover ouro-data                     show this node's state and the steps\n"
      "  ouro cluster recover ouro-data --lead              on the survivor with the highest "
      "position\n"
      "  ouro cluster recover ouro-data --follow 1f2e@4.57  on the others, as printed by --lead\n"
      "  ouro cluster recover ouro-data --from-backup       the same for restored directories");
  command.add_option("DIR", recover.directory, "Data directory of a stopped node")->required();
  auto* const lead = command.add_flag("--lead", recover.lead,
                                      "Make this node the only voter of a new metadata group");
  command
      .add_option("--follow", recover.follow,
                  "Discard this node's metadata log and follow the group that --lead printed")
      ->type_name("GROUP")
      ->excludes(lead);
  command.add_flag("--from-backup", recover.from_backup,
                   "All nodes were restored from copies of their data directories");
  command.add_flag("--accept-log-loss", recover.accept_log_loss,
                   "Follow even a leader whose log is behind this node's");
  add_master_key_flags(command, recover.key_file, recover.key_command);
  command.add_flag("--yes", recover.yes, "Do not prompt for confirmation");
  command.add_flag("--json", recover.json, "Print JSON");
  command.callback([this] { chosen = recover; });
}

void Parser::add_stages(CLI::App& parent) {
  using What = ClusterCommand::What;
  const auto with_node = [&](const char* word, const char* help, What what) -> CLI::App& {
    CLI::App& command = add_operation(parent, word, help, what);
    command.add_option("NODE", cluster.node, "Node name")->required();
    return command;
  };
  with_node("leave", "Stage the removal of a node; its data moves to the other nodes", What::leave);
  CLI::App& replace = with_node(
      "replace", "Stage the replacement of a node by one that is waiting to join", What::replace);
  replace.add_option("--with", cluster.with, "Replacement node, which must be waiting to join")
      ->required()
      ->type_name("NODE");
  CLI::App& weight = with_node(
      "weight", "Stage a change of a node's weight (its share of the data)", What::weight);
  weight.add_option("WEIGHT", cluster.weight)->required()->check(CLI::Range(1, 65535));
  CLI::App& zone = with_node("zone", "Stage a change of a node's zone", What::zone);
  zone.add_option("ZONE", cluster.zone, "Failure domain, such as a rack; \"\" for none")
      ->required();
  with_node("unstage", "Discard the staged change for a node", What::unstage);
  CLI::App& lost =
      add_operation(parent, "lost", "Force-remove nodes that have failed permanently", What::lost);
  lost.add_option("NODE", cluster.names, "Node names")->required();
  lost.add_flag("--accept-data-loss", cluster.accept_data_loss,
                "Proceed even if acknowledged writes may exist only on these nodes");
  lost.add_flag("--yes", cluster.yes, "Do not prompt for confirmation");
}

CLI::App& Parser::add_operation(CLI::App& parent, const std::string& word, const std::string& help,
                                ClusterCommand::What what) {
  CLI::App& command = add_command(parent, word, help, cluster_examples(word));
  add_connection(command, cluster.nodes, cluster.connection);
  command.add_flag("--json", cluster.json, "Print the JSON response");
  command.add_flag("--curl", cluster.curl,
                   "Print the equivalent curl command instead of sending the request");
  command.callback([this, what] {
    cluster.what = what;
    chosen = cluster;
  });
  return command;
}

void Parser::add_engine() {
  CLI::App& command =
      add_command(app, "engine", "Inspect, verify and repair the files of a stopped node",
                  "  ouro engine stats ouro-data/data               show tables and sizes\n"
                  "  ouro engine verify ouro-data/data              check for corruption\n"
                  "  ouro engine repair ouro-data/data --dry-run    preview a repair");
  command.require_subcommand(1);
  using What = EngineCommand::What;
  CLI::App& dump = add_offline(command, "dump", "Print the entries", What::dump);
  dump.add_option("--table", engine.table, "Print only this table")->type_name("NAME");
  dump.add_option("--from", engine.from,
                  "Start at this key, written as dump prints it or in hexadecimal (0x...)")
      ->type_name("KEY");
  dump.add_option("--limit", engine.limit, "Maximum number of entries to print")
      ->check(CLI::NonNegativeNumber);
  dump.add_flag("--keys-only", engine.keys_only, "Omit values");
  add_offline(command, "verify", "Read all files and report corruption", What::verify);
  add_offline(command, "stats", "Show statistics for tables, levels and the write-ahead log",
              What::stats);
  add_repair(add_offline(command, "repair", "Repair a corrupt database so that it can be opened",
                         What::repair));
}

void Parser::add_repair(CLI::App& command) {
  command.add_flag("--dry-run", engine.dry_run, "Show the repair plan without applying it");
  command.add_flag("--salvage", engine.salvage,
                   "Also recover log records that follow a corrupt region");
  command.add_flag("--yes", engine.yes, "Do not prompt for confirmation");
  command
      .add_option("--tables", engine.tables,
                  "All tables in creation order; required if no file records them")
      ->type_name("NAME[:token]")
      ->delimiter(',');
}

CLI::App& Parser::add_offline(CLI::App& parent, const std::string& word, const std::string& help,
                              EngineCommand::What what) {
  CLI::App& command = add_command(parent, word, help, "  ouro engine " + word + " ouro-data/data");
  command
      .add_option("DIR", engine.directory,
                  "Database directory: `data` or `meta` in a node's data directory")
      ->required();
  add_master_key_flags(command, engine.key_file, engine.key_command);
  command.add_flag(
      "--json", engine.json,
      what == EngineCommand::What::dump ? "Print one JSON object per line" : "Print JSON");
  command.callback([this, what] {
    engine.what = what;
    chosen = engine;
  });
  return command;
}

void Parser::add_version() {
  CLI::App& command = add_command(app, "version", "Print the version", "  ouro version --json");
  command.add_flag("--json", version.json, "Print JSON");
  command.callback([this] { chosen = version; });
}

/// The deepest command that the arguments name: whose help and words fit the mistake.
const CLI::App& chosen_app(const CLI::App& app) {
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return *at;
}

std::string path_of(const CLI::App& command) {
  const CLI::App* const parent = command.get_parent();
  return (parent != nullptr ? path_of(*parent) + " " : "") + command.get_name();
}

std::string help_of(const CLI::App& command) {
  const CLI::App* const parent = command.get_parent();
  return help_text(describe(command, parent != nullptr ? path_of(*parent) : ""));
}

Usage explain(const CLI::App& app, const std::vector<std::string>& arguments,
              const CLI::ParseError& error) {
  if (error.get_name() == "CallForVersion") return Usage{done, std::string(error.what()) + "\n"};
  const CLI::App& command = chosen_app(app);
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success))
    return Usage{done, help_of(command)};
  if (arguments.empty()) return Usage{wrong_usage, help_of(app)};
  const std::string path = path_of(command);
  std::string text = error.what();
  const std::vector<std::string> extra = command.remaining(true);
  if (!extra.empty() && extra.front() != "--")
    text = path + ": " + unknown_argument_text(command, extra.front());
  return Usage{wrong_usage,
               "error: " + escaped(text) + "\nhint: " + path + " -h shows the usage\n"};
}

}  // namespace

std::string node_by_default() {
  const std::string named = net::environment("OURO_NODE");
  return named.empty() ? std::string(default_node_url) : named;
}

Command parse_command_line(std::vector<std::string> arguments) {
  const auto parser = std::make_unique<Parser>();
  std::vector<std::string> reversed = prepare_arguments(parser->app, arguments);
  std::ranges::reverse(reversed);
  try {
    parser->app.parse(std::move(reversed));
  } catch (const CLI::ParseError& error) {
    return explain(parser->app, arguments, error);
  }
  if (parser->other.action) return OtherCommand{std::move(parser->other.action)};
  return parser->chosen;
}

}  // namespace ouro::cli
