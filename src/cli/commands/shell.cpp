// For shells and scripts: raw calls, completion, the manual page.
#include "cli/commands/command_set.hpp"
#include "cli/commands/completion.hpp"
#include "cli/commands/manual.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <utility>
#include "cli/commands/used_buckets.hpp"
#include "net/os/this_process.hpp"

namespace ouro::cli {
namespace {

constexpr std::size_t body_max = std::size_t{8} << 20;

struct ApiArguments {
  Reach reach;
  std::string method, target, body;
  std::vector<std::string> fields;
};

Result<std::string> body_of(const std::string& typed) {
  if (typed == "-") return net::read_standard_input(body_max);
  if (!typed.starts_with('@')) return typed;
  return net::read_user_file(typed.substr(1));
}

int call(const ApiArguments& arguments) {
  Result<std::string> body = body_of(arguments.body);
  if (!body) {
    say_error(body.error().message, "");
    return failed;
  }
  Request request{arguments.method, arguments.target, *std::move(body)};
  for (const std::string& field : arguments.fields) {
    const std::size_t colon = field.find(':');
    if (colon == field.npos) {
      say_error("expected a header as \"Name: value\", got \"" + field + "\"", "");
      return wrong_usage;
    }
    const std::size_t value = field.find_first_not_of(' ', colon + 1);
    request.fields.emplace_back(field.substr(0, colon),
                                value == field.npos ? "" : field.substr(value));
  }
  if (!request.body.empty() && request.fields.empty())
    request.fields.emplace_back("Content-Type", "application/json");
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, arguments.reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, arguments.method != "GET");
    print_data(answer->body);
    return done;
  });
}

void add_api(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<ApiArguments>();
  CLI::App& command = add_command(app, "api", "Send a request to the REST API",
                                  "  ouro api GET /v1/ring\n"
                                  "  ouro api POST /v1/cluster/plan '{}'\n"
                                  "  ouro api GET /openapi.json          list all routes");
  command.add_option("METHOD", arguments->method)
      ->required()
      ->transform(CLI::IsMember({"GET", "PUT", "POST", "PATCH", "DELETE"}, CLI::ignore_case));
  command.add_option("PATH", arguments->target)->required();
  command.add_option("BODY", arguments->body, "Text, @FILE, or - for standard input");
  command.add_option("-H,--header", arguments->fields,
                     "\"Name: value\"; may be given several times");
  add_nodes(command, arguments->reach);
  add_curl(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return call(*arguments); });
}

/// For a command that tells of the tree it is in: that is gone when the command runs.
void on_chosen_with(const CLI::App& tree, CLI::App& command, Chosen& chosen,
                    std::function<int(const CommandDoc&)> run) {
  command.callback([&tree, &chosen, run = std::move(run)] {
    chosen.action = [root = describe(tree), run] { return run(root); };
  });
}

void add_completion(CLI::App& app, Chosen& chosen) {
  const auto shell = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "completion", "Print a shell completion script",
                                  "  source <(ouro completion bash)\n"
                                  "  ouro completion fish > ~/.config/fish/completions/ouro.fish");
  command.add_option("SHELL", *shell)->required()->check(CLI::IsMember({"bash", "zsh", "fish"}));
  on_chosen_with(app, command, chosen, [shell](const CommandDoc& root) {
    print_text(completion_script(root, *shell));
    return done;
  });
}

/// The names that completion offers. Who presses Tab wants no errors.
int list_names(const Reach& reach, const std::string& what) {
  Result<client::Client> client = client_for(reach);
  if (!client) return failed;
  const bool nodes = what == "nodes";
  const auto answer = client->fetch(nodes ? "/v1/cluster" : "/v1/buckets",
                                    std::chrono::milliseconds(reach.timeout_ms));
  const Json document = answer ? Json::parse(answer->body, nullptr, false) : Json();
  if (!document.is_object()) return failed;
  std::set<std::string> names;
  if (!nodes) names = fetch_used_buckets(*client, reach).names;
  for (const Json& entry : document.value(nodes ? "members" : "buckets", Json::array()))
    names.insert(entry.value("name", ""));
  for (const std::string& name : names) print_text(fmt::format("{}\n", name));
  return done;
}

void add_names(CLI::App& app, Chosen& chosen) {
  const auto reach = std::make_shared<Reach>();
  const auto what = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "__names", "List names for shell completion", "");
  command.group("");  // not for people
  command.add_option("WHAT", *what)->required()->check(CLI::IsMember({"nodes", "buckets"}));
  add_nodes(command, *reach);
  on_chosen(command, chosen, [reach, what] { return list_names(*reach, *what); });
}

struct ManualArguments {
  std::vector<std::string> words;
  std::string directory;
};

/// "cluster" of "ouro-cluster.1", and "" of "ouro.1".
std::string word_of(const std::string& file) {
  const std::size_t dash = file.find('-');
  return dash == file.npos ? "" : file.substr(dash + 1, file.rfind('.') - dash - 1);
}

int write_pages(const std::vector<ManualPage>& pages, const std::string& directory) {
  for (const ManualPage& page : pages) {
    const std::string path = directory + "/" + page.file;
    if (std::ofstream(path, std::ios::binary) << page.text) continue;
    say_error("cannot write " + path, "");
    return failed;
  }
  return done;
}

int show_manual(const CommandDoc& root, const ManualArguments& arguments) {
  const std::vector<ManualPage> pages = manual(root);
  if (!arguments.directory.empty()) return write_pages(pages, arguments.directory);
  const std::string wanted = arguments.words.empty() ? "" : arguments.words.front();
  const auto page = std::ranges::find_if(pages, [&wanted](const ManualPage& each) {
    return wanted == each.file.substr(0, each.file.rfind('.')) || wanted == word_of(each.file);
  });
  if (page == pages.end()) {
    say_error("no manual page for " + wanted, "ouro man lists them");
    return wrong_usage;
  }
  print_text(page->text);
  return done;
}

int show_help(const CommandDoc& root, const std::vector<std::string>& words) {
  if (const CommandDoc* const command = find_command(root, words)) {
    print_text(help_text(*command));
    return done;
  }
  say_error("unknown command", "ouro help lists them");
  return wrong_usage;
}

}  // namespace

void add_shell(CLI::App& app, Chosen& chosen) {
  add_api(app, chosen);
  add_completion(app, chosen);
  add_names(app, chosen);
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App& help = add_command(app, "help", "Show the help of a command",
                               "  ouro help cluster plan         the same as ouro cluster plan -h");
  help.add_option("COMMAND", *words, "Command to describe; lists all commands by default");
  on_chosen_with(app, help, chosen,
                 [words](const CommandDoc& root) { return show_help(root, *words); });
  const auto arguments = std::make_shared<ManualArguments>();
  CLI::App& manual = add_command(app, "man", "Print a manual page",
                                 "  ouro man | man -l -\n  ouro man cluster | man -l -\n"
                                 "  ouro man ouro.toml | man -l -      the configuration file");
  manual.add_option("COMMAND", arguments->words,
                    "Command whose page to print; the overview by default");
  manual.add_option("--into", arguments->directory, "Write all pages to this directory")
      ->type_name("DIR");
  on_chosen_with(app, manual, chosen,
                 [arguments](const CommandDoc& root) { return show_manual(root, *arguments); });
}

}  // namespace ouro::cli
