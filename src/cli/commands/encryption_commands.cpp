#include "cli/commands/encryption_commands.hpp"

#include "api/monitoring/overview/advice_words.hpp"
#include "base/keyring.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "net/os/secret_file.hpp"
#include "net/os/system_random.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <set>

namespace ouro::cli {
namespace {

constexpr std::chrono::milliseconds rewrite_poll{250};
/// A node may miss a few polls under load. After this many in a row it is reported as it is.
constexpr unsigned rewrite_polls_missed_max = 20;

struct EncryptionArguments {
  Reach reach;
  std::string node;
  std::string file;
  bool rotate = false;
  bool no_wait = false;

  Request request(std::string method, std::string path) const {
    if (!node.empty()) path += "?node=" + percent_encode(node, false);
    return {std::move(method), std::move(path)};
  }
};

/// The existing keys of a key file, as text that can follow a new key.
Result<std::string> keys_to_keep(const std::string& file) {
  Result<std::string> text = net::read_secret_file(file, "master key file");
  if (!text) return text;
  const Result<Keyring> keyring = Keyring::parse(*text);
  if (!keyring)
    return Error{ErrorCode::invalid_argument,
                 "master key file " + file + " is not valid: " + keyring.error().message};
  if (text->size() == SecretKey::size && !keyring->keys().empty())
    return key_file_entry(keyring->keys().front().secret);  // it was binary
  return text;
}

Result<MasterKeyId> write_new_key(const EncryptionArguments& arguments) {
  std::error_code error;
  std::string path = arguments.file;
  Result<std::string> kept = std::string();
  if (arguments.rotate) {
    kept = keys_to_keep(path);
    if (!kept) return kept.error();
    if (const auto target = std::filesystem::canonical(path, error); !error) path = target;
  } else if (std::filesystem::exists(std::filesystem::symlink_status(path, error))) {
    return Error{ErrorCode::exists, path +
                                        " exists, and data encrypted with it would be lost if it "
                                        "were replaced; pass --rotate to add a new key to it"};
  }
  net::SystemRandom random;
  const std::string text = generate_key_file(random) + *kept;
  const Result<Keyring> keyring = Keyring::parse(text);
  if (!keyring)
    return Error{ErrorCode::invalid_argument,
                 path + " has no room for another key; remove the keys that no file uses"};
  if (Status written = net::write_credential_file(path, text, net::FileAccess::owner); !written)
    return written.error();
  return keyring->active_id();
}

int run_keygen(const EncryptionArguments& arguments) {
  const Result<MasterKeyId> id = write_new_key(arguments);
  if (!id) {
    say_error(id.error().message, "");
    return failed;
  }
  if (arguments.reach.json)
    print_text(fmt::format("{{\"active_key\":\"{}\"}}\n", key_id_text(*id)));
  else
    print_text(fmt::format("{}\n", key_id_text(*id)));
  say(
      fmt::format("wrote this master key to {}; back the file up, because the data cannot be read "
                  "without it",
                  arguments.file));
  if (arguments.rotate)
    say("if this is the cluster's master key file, copy it over the key file of every node and "
        "over any nodes/NAME/master.key, then run `ouro encryption rewrite` to move existing files "
        "to the new key. If it is a backup's key file, do not copy it to the nodes: the next "
        "backup uses the new key");
  return done;
}

std::string key_state(const Json& key) {
  if (key.at("active").get<bool>()) return "active";
  if (!key.at("available").get<bool>()) return "missing";
  return key.at("files") == 0 ? "unused" : "outdated";
}

std::string encryption_table(const Json& document) {
  std::string text = node_rows(document, {"KEY", "STATE", "FILES", "SIZE"}, [](const Json& node) {
    std::vector<std::vector<std::string>> rows;
    for (const Json& key : node.at("keys"))
      if (key.at("id") != "plain" || key_state(key) != "unused")
        rows.push_back({key.at("id"), key_state(key), key.at("files").dump(),
                        size_text(key.at("bytes").get<std::uint64_t>())});
    return rows;
  });
  for (const Json& node : document.at("nodes")) {
    const std::string name = node.at("node");
    if (node.value("rewrite", "") == "running") say(name + ": a rewrite is running");
    std::string last;
    for (const char* const field : {"key_error", "scan_error", "rewrite_error"}) {
      const std::string error = node.value(field, "");
      if (error.empty() || error == last) continue;
      say_error(fmt::format("{}: {}", name, error), "");
      last = error;
    }
  }
  return text;
}

/// A node that did not respond has the state "".
bool has_rewrite_state(const Json& document, const std::string& state) {
  return std::ranges::any_of(document.at("nodes"),
                             [&](const Json& node) { return node.value("rewrite", "") == state; });
}

int rewrite_and_wait(const EncryptionArguments& arguments, const Request& start,
                     client::Client& client) {
  Result<client::Answer> answer = ask(client, arguments.reach, start);
  bool started_everywhere = true;
  for (unsigned polls = 0, missed = 0;; ++polls) {
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    const Json document = Json::parse(answer->body);
    missed = has_rewrite_state(document, "") ? missed + 1 : 0;
    // Such a node may later report the outcome of an earlier rewrite.
    if (polls == 0 && missed > 0) started_everywhere = false;
    const bool waiting = has_rewrite_state(document, "running") ||
                         (missed > 0 && missed <= rewrite_polls_missed_max);
    if (arguments.no_wait || !waiting) {
      print_text(arguments.reach.json ? document.dump() + "\n" : encryption_table(document));
      if (has_rewrite_state(document, "failed")) return failed;
      if (started_everywhere && missed == 0 && !has_rewrite_state(document, "idle")) return done;
      say_error("a node did not respond or was restarted", "run the command again");
      return failed;
    }
    pause_for(rewrite_poll);
    answer = ask(client, arguments.reach, arguments.request("GET", "/v1/encryption"));
  }
}

int run_rewrite(const EncryptionArguments& arguments) {
  const Request start = arguments.request("POST", "/v1/encryption/rewrite");
  return with_client(arguments.reach, start, [&](client::Client& client) {
    return rewrite_and_wait(arguments, start, client);
  });
}

std::string rewrite_command(const std::string& node) {
  return shell_command(with_operands({"ouro", "encryption", "rewrite"}, {node}));
}

}  // namespace

void add_encryption(CLI::App& app, Chosen& chosen) {
  CLI::App& group =
      add_command(app, "encryption", "Manage master keys and encryption at rest",
                  "  ouro encryption keygen master.key             create a key file\n"
                  "  ouro encryption keygen master.key --rotate    add a new active key\n"
                  "  ouro encryption rewrite                       move all files to that key\n"
                  "  ouro encryption status");
  group.require_subcommand(1);

  const auto keys = std::make_shared<EncryptionArguments>();
  CLI::App& keygen = add_command(group, "keygen", "Generate a master key and print its ID",
                                 "  ouro encryption keygen master.key\n"
                                 "  ouro encryption keygen master.key --rotate");
  keygen.add_option("FILE", keys->file, "Key file; it is written with mode 0600")->required();
  keygen.add_flag("--rotate", keys->rotate,
                  "Add the key to an existing file as its active key, and keep the old keys");
  keygen.add_flag("--json", keys->reach.json, "Print JSON");
  on_chosen(keygen, chosen, [keys] { return run_keygen(*keys); });

  const auto shown = std::make_shared<EncryptionArguments>();
  CLI::App& status = add_command(group, "status", "Show the files and bytes under each master key",
                                 "  ouro encryption status\n  ouro encryption status n2");
  status.add_option("NODE", shown->node, "Node name; all nodes by default");
  add_reach(status, shown->reach);
  on_chosen(status, chosen, [shown] {
    return ask_and_print(shown->reach, shown->request("GET", "/v1/encryption"), encryption_table);
  });

  const auto work = std::make_shared<EncryptionArguments>();
  CLI::App& rewrite = add_command(
      group, "rewrite", "Reload the master keys, and rewrite plain files and those under old keys",
      "  ouro encryption rewrite n2\n"
      "  ouro encryption rewrite --no-wait     all nodes, in the background");
  rewrite.add_option("NODE", work->node, "Node name; all nodes by default");
  rewrite.add_flag("--no-wait", work->no_wait, "Return as soon as the rewrite has started");
  add_reach(rewrite, work->reach);
  on_chosen(rewrite, chosen, [work] { return run_rewrite(*work); });
}

void add_master_key_flags(CLI::App& command, std::string& key_file, std::string& key_command) {
  CLI::Option* const file =
      command
          .add_option("--encryption-key-file", key_file,
                      "Master key file of an encrypted node (also OURO_ENCRYPTION_KEY_FILE)")
          ->type_name("FILE");
  command
      .add_option("--encryption-key-command", key_command,
                  "Command that prints the master keys (also OURO_ENCRYPTION_KEY_COMMAND)")
      ->type_name("COMMAND")
      ->excludes(file);
}

std::vector<EncryptionFinding> encryption_findings(const Json& document, bool plain_reported) {
  std::vector<EncryptionFinding> findings;
  const Json nodes = document.is_object() ? document.value("nodes", Json::array()) : Json::array();
  std::vector<std::string> plain, outdated;
  std::set<std::string> active_keys;
  std::uint64_t outdated_bytes = 0;
  for (const Json& node : nodes) {
    const std::string name = node.value("node", "");
    if (node.value("stale", false)) {
      // A node with a busy disk responds with the state of its keys, but not of its files.
      if (!node.contains("enabled")) continue;
      if (node.value("enabled", false))
        findings.push_back({fmt::format("could not check the encryption of {}'s files: {}", name,
                                        node.value("error", "")),
                            "ouro encryption status"});
    }
    const std::string key_error = node.value("key_error", "");
    if (!key_error.empty())
      findings.push_back({fmt::format("{} cannot reload its master keys, and may not restart: {}",
                                      name, key_error),
                          "correct the key file or command, then run ouro config reload"});
    if (const std::string error = node.value("scan_error", ""); !error.empty())
      findings.push_back({fmt::format("{} cannot tell which keys its files use: {}", name, error),
                          "correct or remove that file, then run ouro encryption status"});
    if (node.value("enabled", false))
      active_keys.insert(node.value("active_key", ""));
    else
      plain.push_back(name);
    if (node.value("outdated_files", 0) == 0 || node.value("rewrite", "") == "running") continue;
    if (const std::string error = node.value("rewrite_error", "");
        !error.empty() && error != key_error) {
      findings.push_back({fmt::format("{} could not rewrite its outdated files: {}", name, error),
                          rewrite_command(name)});
      continue;
    }
    outdated.push_back(name);
    outdated_bytes += node.at("outdated_bytes").get<std::uint64_t>();
  }
  if (!active_keys.empty() && !plain.empty() && !plain_reported)
    findings.push_back(
        {api::each_of(plain) + " does not encrypt its files, although other nodes do",
         "restart it with --encryption-key-file"});
  if (!outdated.empty())
    findings.push_back(
        {fmt::format("{} {} {} in files that are plain or under an old master key",
                     api::name_list(outdated), outdated.size() == 1 ? "has" : "have",
                     size_text(outdated_bytes)),
         outdated.size() == 1 ? rewrite_command(outdated.front()) : "ouro encryption rewrite"});
  if (active_keys.empty() || !plain.empty() || !findings.empty()) return findings;
  std::string summary = "every responding node encrypts at rest";
  if (active_keys.size() > 1)
    summary +=
        fmt::format(", with {} different master keys: keep a copy of each", active_keys.size());
  return {{summary, ""}};
}

}  // namespace ouro::cli
