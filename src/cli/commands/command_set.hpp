// How do commands find their place in the tree, and what do those that ask a node have in common?
#pragma once

#include "base/result.hpp"
#include "cli/connection.hpp"
#include "client/client.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {

using Json = nlohmann::ordered_json;

/// Carries a command out and returns the exit code.
using Action = std::function<int()>;

/// Where a command says that it is the chosen one. Lives as long as the tree.
struct Chosen {
  Action action;
};

/// A subcommand with examples in its help, two spaces before each; see commands/command_doc.hpp.
CLI::App& add_command(CLI::App& parent, const std::string& word, const std::string& help,
                      const std::string& examples);

/// `run` is what the command does if it is chosen.
void on_chosen(CLI::App& command, Chosen& chosen, Action run);

/// Whom to ask and how to show the answer.
struct Reach {
  std::string nodes;
  unsigned timeout_ms = 10000;
  bool json = false;
  bool curl = false;
  ConnectionFlags connection{};
};
/// --node, and the flags for TLS and authentication.
void add_connection(CLI::App& command, std::string& nodes, ConnectionFlags& flags);
/// --node, --timeout, --json, --curl.
void add_reach(CLI::App& command, Reach& reach);
/// The same without --json and --curl.
void add_nodes(CLI::App& command, Reach& reach);
/// --timeout: "500", "500ms", "10s", "5m".
void add_timeout(CLI::App& command, unsigned& milliseconds, int most);
/// Adds --ttl, which takes seconds or a number with the unit s, m, h or d.
void add_ttl(CLI::App& command, std::optional<std::uint64_t>& seconds);
/// The same, but it also takes the word "keep", which sets `keep`.
void add_ttl_or_keep(CLI::App& command, std::optional<std::uint64_t>& seconds, bool& keep);
/// --node alone, for what waits as long as it takes.
void add_node(CLI::App& command, Reach& reach);

struct Request {
  std::string method = "GET";
  std::string target;
  std::string body{};
  std::vector<std::pair<std::string, std::string>> fields{};

  /// With a JSON body.
  static Request post(std::string target, const Json& document);
};

/// The client for the nodes of --node. Error invalid_argument.
Result<client::Client> client_for(const Reach& reach);

Result<client::Answer> ask(client::Client& client, const Reach& reach, const Request& request);

/// Says on standard error why an answer is none, and returns the exit code.
int tell_failure(const Result<client::Answer>& answer, bool writes);

/// A node's JSON as text for people. Throws Json::exception for what no node answers.
using Render = std::function<std::string(const Json&)>;

/// Asks, and prints the answer: as it is with --json, else rendered; or prints the curl command.
int ask_and_print(const Reach& reach, const Request& request, const Render& render);

/// "4.2 s", "3 min", "2 h", "5 days"
std::string duration_text(double seconds);

/// The rows of a document that every member was asked for, one after the other, each with its
/// node's name first; for nodes that did not answer one that says so. `rows_of` gets the node's
/// document. Empty if there is not a row.
using NodeRows = std::function<std::vector<std::vector<std::string>>(const Json&)>;
std::string node_rows(const Json& document, std::vector<std::string> heading,
                      const NodeRows& rows_of);

// The groups of commands.
void add_bench(CLI::App& app, Chosen& chosen);
void add_buckets(CLI::App& app, Chosen& chosen);
void add_bundle(CLI::App& debug, Chosen& chosen);
void add_config(CLI::App& app, Chosen& chosen);
void add_doctor(CLI::App& app, Chosen& chosen);
void add_edit(CLI::App& app, Chosen& chosen);
void add_inspection(CLI::App& app, Chosen& chosen);
void add_operations(CLI::App& app, Chosen& chosen);
void add_scans(CLI::App& app, Chosen& chosen);
void add_security(CLI::App& app, Chosen& chosen);
void add_shell(CLI::App& app, Chosen& chosen);
void add_top(CLI::App& app, Chosen& chosen);
void add_watch(CLI::App& app, Chosen& chosen);

}  // namespace ouro::cli
