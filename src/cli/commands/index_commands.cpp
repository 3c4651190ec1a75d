// `ouro index`: the secondary indexes of a bucket.
#include "cli/commands/command_set.hpp"
#include "cli/commands/index_findings.hpp"
#include "cli/exit_code.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"
#include "cli/response_parser.hpp"
#include "cli/terminal_text.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ouro::cli {
namespace {

struct IndexArguments {
  Reach reach;
  std::string bucket, name, delimiter, prefix;
  std::vector<std::string> fields, ignore_case;
  bool unique = false, no_wait = false;
};

std::string indexes_target(const IndexArguments& arguments) {
  return "/v1/indexes/" + percent_encode(arguments.bucket, false);
}

std::string index_target(const IndexArguments& arguments) {
  return indexes_target(arguments) + "/" + percent_encode(arguments.name, false);
}

std::string comma_separated(const Json& texts) {
  std::string text;
  for (const Json& each : texts)
    text.append(text.empty() ? "" : ",").append(each.get<std::string>());
  return text;
}

/// Continues a sentence with examples of keys, if there are any.
std::string such_as_keys(const Json& keys) {
  std::string text;
  for (const Json& key : keys) text.append(text.empty() ? ", such as " : ", ").append(key.dump());
  return text;
}

IndexFinding failed_finding(const std::string& bucket, const Json& index) {
  const Json keys = index.value("duplicates", Json::array());
  return {escaped("unique index " + index.value("name", "") + " of " + bucket +
                  " has failed and enforces nothing, because keys have " +
                  (keys.size() == 1 ? "invalid JSON or too many values" : "the same value") +
                  such_as_keys(keys)),
          "change or delete those keys, then drop the index and create it again"};
}

IndexFinding oversized_finding(const std::string& bucket, const Json& index) {
  const std::string what = "index " + index.value("name", "") + " of " + bucket +
                           " has oversized keys, which every query must read" +
                           such_as_keys(index.at("oversized"));
  return IndexFinding{
      escaped(what),
      index.value("version", 1) == 1
          ? "drop the index and create it again, so that only its fields count toward the limits"
          : "shorten their indexed arrays, or delete them"};
}

IndexFinding unchecked_finding(const std::string& bucket, const Json& index) {
  return {escaped("unique index " + index.value("name", "") + " of " + bucket +
                  " cannot check some keys, which may be duplicates" +
                  such_as_keys(index.at("unchecked"))),
          "write them again without a byte order mark, and with no object in an indexed field"};
}

std::string index_warning(const std::string& bucket, const Json& index) {
  std::string text;
  for (const IndexFinding& found : index_findings(bucket, index))
    text += "warning: " + found.what + "; " + found.fix + "\n";
  return text;
}

std::string index_fields_text(const Json& index) {
  std::string text = comma_separated(index.at("fields"));
  if (index.contains("ignore_case"))
    text += " (ignoring the case of " + comma_separated(index.at("ignore_case")) + ")";
  if (index.value("unique", false)) text += " (unique)";
  if (index.contains("prefix")) text += " (keys under " + index.at("prefix").dump() + ")";
  return text;
}

/// A space after a comma is not part of the name.
Json trimmed_paths(const std::vector<std::string>& paths) {
  Json list = Json::array();
  for (const std::string& path : paths)
    list.push_back(path.substr(std::min(path.find_first_not_of(' '), path.size())));
  return list;
}

std::string index_table(const std::string& bucket, const Json& indexes) {
  std::vector<std::vector<std::string>> rows{
      {"NAME", "FIELDS", "DELIMITER", "STATE", "BUILT", "WAITING FOR"}};
  for (const Json& index : indexes)
    rows.push_back({index.at("name").get<std::string>(), index_fields_text(index),
                    index.value("delimiter", ""), index.at("state").get<std::string>(),
                    index.at("percent").dump() + "%", comma_separated(index.at("waiting_for"))});
  std::string text = aligned(rows);
  for (const Json& index : indexes) text += index_warning(bucket, index);
  return text;
}

/// Empty if the response is not the status of an index.
std::string state_of_index(const Json& index) {
  const Json state = index.is_object() ? index.value("state", Json()) : Json();
  return state.is_string() ? state.get<std::string>() : std::string();
}

/// Follows `answer`, the index's status, until it is ready or a request fails.
Result<client::Answer> wait_until_ready(client::Client& client, const IndexArguments& arguments,
                                        Result<client::Answer> answer) {
  Progress progress("percent built", 100);
  while (answer && answer->ok()) {
    const Json index = parse_response(answer->body);
    if (state_of_index(index) != "building") break;
    if (const Json percent = index.value("percent", Json()); percent.is_number_unsigned())
      progress.set(percent.get<std::uint64_t>());
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    answer = ask(client, arguments.reach, {"GET", index_target(arguments)});
  }
  return answer;
}

int create_index(const IndexArguments& arguments) {
  Json definition{{"fields", trimmed_paths(arguments.fields)}};
  if (!arguments.ignore_case.empty())
    definition["ignore_case"] = trimmed_paths(arguments.ignore_case);
  if (!arguments.delimiter.empty()) definition["delimiter"] = arguments.delimiter;
  if (!arguments.prefix.empty()) definition["prefix"] = arguments.prefix;
  if (arguments.unique) definition["unique"] = true;
  Request request = Request::post(index_target(arguments), definition);
  request.method = "PUT";
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    Result<client::Answer> answer = ask(client, arguments.reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, true);
    if (!arguments.no_wait) answer = wait_until_ready(client, arguments, std::move(answer));
    if (!answer || !answer->ok())
      return tell_failure(answer, false, "the index was declared: see ouro index show");
    const std::string state = state_of_index(parse_response(answer->body));
    if (state == "failed") {
      if (arguments.reach.json) print_text(answer->body);
      const IndexFinding found = failed_finding(arguments.bucket, parse_response(answer->body));
      say_error(found.what, found.fix);
      return conflict;
    }
    if (state != "ready" && state != "building") {
      say_error("cannot parse the response; the server may be a newer Ouro or another service", "");
      return failed;
    }
    const std::string title = "index " + arguments.name + " of " + arguments.bucket;
    if (arguments.reach.json)
      print_text(answer->body);
    else
      print_text(title + (arguments.no_wait ? " was declared\n" : " is ready\n") +
                 index_warning(arguments.bucket, parse_response(answer->body)));
    return done;
  });
}

int drop_index(const IndexArguments& arguments) {
  const std::string title = "index " + arguments.name + " of " + arguments.bucket;
  return ask_and_print(arguments.reach, {"DELETE", index_target(arguments)},
                       [&title](const Json&) { return title + " was dropped\n"; });
}

}  // namespace

std::vector<IndexFinding> index_findings(const std::string& bucket, const Json& index) {
  if (state_of_index(index) == "failed") return {failed_finding(bucket, index)};
  std::vector<IndexFinding> findings;
  if (index.contains("oversized")) findings.push_back(oversized_finding(bucket, index));
  if (index.contains("unchecked")) findings.push_back(unchecked_finding(bucket, index));
  return findings;
}

void add_indexes(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "index", "Manage the indexes on the JSON fields of a bucket",
                                "  ouro index create orders recent customer,-at\n"
                                "  ouro index list orders");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<IndexArguments>();
  const auto add = [&](const char* word, const char* help, const char* examples,
                       bool named) -> CLI::App& {
    CLI::App& command = add_command(group, word, help, examples);
    command.add_option("BUCKET", arguments->bucket)->required();
    if (named) command.add_option("NAME", arguments->name)->required();
    add_reach(command, arguments->reach);
    return command;
  };

  CLI::App& create =
      add("create", "Declare an index, and wait until it is built",
          "  ouro index create users email email --ignore-case email\n"
          "  ouro index create shop email email --unique --prefix user/\n"
          "  ouro index create orders recent customer,-at       a leading - means descending\n"
          "  ouro index create orders latest -- -at             if the first field has one",
          true);
  create.add_option("FIELD", arguments->fields, "Up to 4 dotted paths, separated by commas")
      ->required()
      ->delimiter(',');
  create.add_option("--delimiter", arguments->delimiter,
                    "Index each key prefix up to this text separately");
  create
      .add_option("--ignore-case", arguments->ignore_case,
                  "Fields whose letter case is ignored, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false);
  create.add_flag("--unique", arguments->unique,
                  "Strong buckets: reject a write that gives two keys the same values");
  create.add_option("--prefix", arguments->prefix,
                    "Strong buckets: index only the keys with this prefix");
  create.add_flag("--no-wait", arguments->no_wait, "Do not wait for the build");
  on_chosen(create, chosen, arguments, create_index);

  CLI::App& list = add("list", "List the indexes of a bucket", "  ouro index list orders", false);
  on_chosen(list, chosen, [arguments] {
    return ask_and_print(
        arguments->reach, {"GET", indexes_target(*arguments)}, [&](const Json& all) {
          return all.at("indexes").empty() ? arguments->bucket + " has no indexes\n"
                                           : index_table(arguments->bucket, all.at("indexes"));
        });
  });

  CLI::App& show = add("show", "Show the definition of an index and the progress of its build",
                       "  ouro index show orders recent", true);
  on_chosen(show, chosen, [arguments] {
    return ask_and_print(
        arguments->reach, {"GET", index_target(*arguments)},
        [&](const Json& index) { return index_table(arguments->bucket, Json::array({index})); });
  });

  CLI::App& drop =
      add("drop", "Delete an index; the keys remain", "  ouro index drop orders recent", true);
  on_chosen(drop, chosen, arguments, drop_index);
}

}  // namespace ouro::cli
