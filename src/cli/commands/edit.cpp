// Changing a value by hand: edit and resolve.
#include "base/base64.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>
#include <stdlib.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <optional>

namespace ouro::cli {
namespace {

constexpr int standard_input = 0;

struct EditArguments {
  Reach reach;
  std::string bucket, key;
  std::optional<unsigned> take;
};

client::Options options_of(const EditArguments& arguments) {
  client::Options options;
  options.timeout = std::chrono::milliseconds(arguments.reach.timeout_ms);
  return options;
}

/// What the user's editor makes of a text; nothing if the editor failed. Editors end the last line:
/// a text that did not have that does not get it.
std::optional<std::string> edited(const std::string& text) {
  char name[] = "/tmp/ouro-edit-XXXXXX";
  const int file = ::mkstemp(name);  // readable for this user only
  if (file < 0) return std::nullopt;
  const bool written = ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  ::close(file);
  std::string editor = environment("VISUAL");
  if (editor.empty()) editor = environment("EDITOR");
  if (editor.empty()) editor = "vi";
  const bool left_well = written && std::system((editor + " " + name).c_str()) == 0;
  std::ifstream in(name, std::ios::binary);
  std::string result((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  std::remove(name);
  if (!left_well) return std::nullopt;
  if (!text.ends_with('\n') && result.ends_with('\n')) result.pop_back();
  return result;
}

int store(client::Client& client, const EditArguments& arguments, const client::Answer& seen,
          std::string value, const std::string& content_type) {
  client::Options options = options_of(arguments);
  if (!seen.context.empty()) options.context = seen.context;
  if (!content_type.empty()) options.content_type = content_type;
  const Result<client::Answer> answer =
      client.put(arguments.bucket, arguments.key, std::move(value), options);
  if (!answer || !answer->ok()) return tell_failure(answer, true);
  say("stored");
  return done;
}

int edit(const EditArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  const Result<client::Answer> found =
      client->get(arguments.bucket, arguments.key, options_of(arguments));
  if (found && found->status == 300) {
    say_error("the key has concurrent values",
              fmt::format("choose or merge them first: ouro resolve {} {}", arguments.bucket,
                          arguments.key));
    return conflict;
  }
  const bool absent = found && found->status == 404;
  if (!absent && (!found || !found->ok())) return tell_failure(found, false);
  const std::string before = absent ? std::string() : found->body;
  std::optional<std::string> after = edited(before);
  if (!after) {
    say_error("the editor failed, so nothing was stored",
              "set VISUAL or EDITOR to use another editor");
    return failed;
  }
  if (*after == before) {
    say("nothing was changed");
    return done;
  }
  return store(*client, arguments, *found, std::move(*after), absent ? "" : found->content_type);
}

std::string value_of(const Json& sibling) {
  if (sibling.contains("value")) return sibling.at("value");
  const Result<std::string> bytes =
      decode_base64(sibling.value("value_base64", ""), Base64::standard);
  return bytes ? *bytes : std::string();
}

int choose(const EditArguments& arguments, const Json& values) {
  for (std::size_t i = 0; i < values.size(); ++i)
    fmt::print(stderr, "{}  {}  {}\n{}\n\n", i + 1, values[i].value("last_modified", ""),
               values[i].value("content_type", ""),
               values[i].contains("value") ? value_of(values[i]) : "(not text)");
  if (arguments.take) return static_cast<int>(*arguments.take);
  if (!is_terminal(standard_input)) return 0;
  fmt::print(stderr, "Which one stays? [1-{}, e to edit them into one] ", values.size());
  std::fflush(stderr);
  char line[16] = "";
  if (std::fgets(line, sizeof line, stdin) == nullptr) return 0;
  return line[0] == 'e' ? -1 : std::atoi(line);
}

int resolve(const EditArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  const Result<client::Answer> found =
      client->get(arguments.bucket, arguments.key, options_of(arguments));
  if (!found || found->status != 300) {
    if (!found || !found->ok()) return tell_failure(found, false);
    say("the key has one value: there is nothing to resolve");
    return done;
  }
  const Json values = Json::parse(found->body, nullptr, false).value("values", Json::array());
  const int choice = choose(arguments, values);
  if (choice == -1) {
    std::string all;
    for (const Json& value : values) all += (all.empty() ? "" : "\n") + value_of(value);
    std::optional<std::string> merged = edited(all);
    if (merged && *merged != all)
      return store(*client, arguments, *found, std::move(*merged),
                   values.at(0).value("content_type", ""));
  }
  if (choice < 1 || choice > static_cast<int>(values.size())) {
    say_error("nothing was changed", fmt::format("--take must be between 1 and {}", values.size()));
    return conflict;
  }
  const Json& chosen = values[static_cast<std::size_t>(choice) - 1];
  return store(*client, arguments, *found, value_of(chosen), chosen.value("content_type", ""));
}

void add_name(CLI::App& command, EditArguments& arguments) {
  command.add_option("BUCKET", arguments.bucket)->required();
  command.add_option("KEY", arguments.key)->required();
  add_nodes(command, arguments.reach);
}

}  // namespace

void add_edit(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<EditArguments>();
  CLI::App& change = add_command(app, "edit", "Edit a value in your editor (VISUAL, EDITOR)",
                                 "  ouro edit cities lisbon");
  add_name(change, *arguments);
  on_chosen(change, chosen, [arguments] { return edit(*arguments); });
  CLI::App& settle =
      add_command(app, "resolve", "Choose one of a key's concurrent values, or merge them",
                  "  ouro resolve cities lisbon\n  ouro resolve cities lisbon --take 1");
  add_name(settle, *arguments);
  settle.add_option("--take", arguments->take,
                    "Keep the value with this number, without prompting");
  on_chosen(settle, chosen, [arguments] { return resolve(*arguments); });
}

}  // namespace ouro::cli
