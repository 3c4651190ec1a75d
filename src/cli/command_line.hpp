// What did the user ask the `ouro` command to do?
//
// Pure: arguments in, a command or a text for the user out.
#pragma once

#include "cli/connection.hpp"
#include "server/serve.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ouro::cli {

struct DemoCommand {
  std::optional<unsigned> nodes;
  std::optional<std::uint16_t> http_port;
  std::optional<std::uint16_t> peer_port;
  std::string dir = "./ouro-demo";
  std::optional<unsigned> load;  ///< Requests a second that it makes itself.
  bool json = false;
  bool secure = false;
};

/// `ouro demo kill|start NODE` and `ouro demo status`.
struct DemoControlCommand {
  enum class What { kill, start, status } what = What::status;
  std::string node;
  std::string dir = "./ouro-demo";
  bool json = false;
};

/// `ouro get|put|del`.
struct KeyCommand {
  enum class What { get, put, del } what = What::get;
  std::string bucket;
  std::string key;
  std::string value;  ///< As typed: text, @FILE or -.
  std::string nodes;
  std::optional<std::string> content_type;
  std::optional<std::string> context;
  std::optional<unsigned> r;
  std::optional<unsigned> w;
  std::string consistency;
  std::optional<std::uint64_t> ttl_seconds;
  unsigned timeout_ms = 5000;
  bool siblings = false;
  bool verbose = false;
  bool json = false;
  bool curl = false;
  ConnectionFlags connection{};
  // Conditions of a write to a strong bucket.
  std::optional<std::string> if_match{};
  bool if_absent = false;
  std::optional<std::string> fence{};  ///< NAME:TOKEN
  std::optional<std::string> lease{};
  bool keep_ttl = false;  ///< --ttl keep
};

/// `ouro ring show`, `ouro ring locate` and `ouro ring what-if`.
struct RingCommand {
  bool locate = false;
  std::string bucket;
  std::string key;
  bool what_if = false;
  std::vector<std::string> down;   ///< Nodes by name, as if they were dead.
  std::vector<std::string> leave;  ///< Nodes by name, as if they left.
  std::vector<std::string> join;   ///< New nodes, each "ZONE" or "ZONE:WEIGHT".
  std::string nodes;
  bool json = false;
  bool curl = false;
  ConnectionFlags connection{};
};

/// `ouro cluster WORD`: what the cluster is, and changes of it.
struct ClusterCommand {
  enum class What {
    status,
    join,
    leave,
    replace,
    weight,
    zone,
    lost,
    unstage,
    plan,
    commit,
    abort,
    double_arcs,
    feature_level
  } what = What::status;
  std::string node;                ///< By name.
  std::string with;                ///< replace
  std::vector<std::string> names;  ///< lost
  std::uint32_t weight = 1;
  std::string zone;
  std::string plan;  ///< commit: the hash.
  std::optional<std::uint64_t> change;
  bool accept_data_loss = false;
  bool follow = false;
  bool yes = false;
  bool dry_run = false;               ///< double_arcs
  std::optional<std::uint32_t> arcs;  ///< double_arcs: how many there will be.
  std::uint32_t level = 0;            ///< feature_level
  std::string nodes;
  bool json = false;
  bool curl = false;
  ConnectionFlags connection{};
};

/// `ouro cluster recover DIR`: on the directory of a node that is stopped.
struct RecoverCommand {
  std::string directory;
  bool lead = false;
  std::string follow;  ///< As typed; see cli/commands/recover_command.hpp.
  bool accept_log_loss = false;
  bool from_backup = false;
  std::string key_file, key_command;  ///< Of an encrypted node.
  bool yes = false;
  bool json = false;
};

/// `ouro engine dump|verify|stats|repair DIR`.
struct EngineCommand {
  enum class What { dump, verify, stats, repair } what = What::stats;
  std::string directory;
  std::string table;  ///< Empty: all.
  std::string from;   ///< As typed: text with escapes, or 0x and digits.
  std::optional<std::uint64_t> limit;
  std::vector<std::string> tables;    ///< NAME or NAME:token, in the order of their creation.
  std::string key_file, key_command;  ///< Of an encrypted node.
  bool keys_only = false;
  bool dry_run = false;
  bool salvage = false;
  bool yes = false;
  bool json = false;
};

/// A command of cli/commands/, ready to be carried out.
struct OtherCommand {
  std::function<int()> run;  ///< Returns the exit code.
};

struct VersionCommand {
  bool json = false;
};

/// Nothing to do but to print: help, or what is wrong with the arguments.
struct Usage {
  int exit_code = 0;
  std::string text;
};

using Command = std::variant<Usage, server::ServeCommand, DemoCommand, DemoControlCommand,
                             KeyCommand, RingCommand, ClusterCommand, RecoverCommand, EngineCommand,
                             VersionCommand, OtherCommand>;

constexpr std::string_view default_node_url = "http://127.0.0.1:7070";

/// Whom commands ask that do not say it: OURO_NODE, or the usual port here. (Not by CLI11's own
/// means: those let the variable win over --node where commands share a value.)
std::string node_by_default();

/// `arguments` without the program's name.
Command parse_command_line(std::vector<std::string> arguments);

}  // namespace ouro::cli
