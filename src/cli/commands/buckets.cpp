// `ouro bucket`: how buckets keep their keys.
#include "api/admin/property_edit_json.hpp"
#include "cli/backup/convert_command.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/member_pages.hpp"
#include "cli/commands/region_report.hpp"
#include "cli/commands/risks.hpp"
#include "cli/commands/strong_commands.hpp"
#include "cli/commands/usage_report.hpp"
#include "cli/commands/used_buckets.hpp"
#include "cli/exit_code.hpp"
#include "cli/plural.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <limits>
#include <map>
#include <optional>

namespace ouro::cli {
namespace {

struct BucketArguments {
  Reach reach;
  std::string name;
  std::vector<std::string> properties;
  bool yes = false, dry_run = false, abort = false;
  bool ignore_unreachable = false, discard_unsaved = false;
  bool largest = false;
  unsigned workers = 4;
};

std::string target_of(const std::string& name) {
  return "/v1/buckets/" + percent_encode(name, false);
}

std::string value_text(const Json& value) {
  if (value.is_string()) return value.get<std::string>().empty() ? "-" : value.get<std::string>();
  return value.is_null() ? "-" : value.dump();
}

/// "to n=2 r=quorum w=quorum, 31 of 256 arcs are there"
std::string change_text(const Json& change) {
  std::string text = change.at("aborting").get<bool>() ? "rolling back to" : "to";
  for (const char* const name : {"n", "r", "w"})
    text += fmt::format(" {}={}", name, value_text(change.at(name)));
  if (change.contains("regions")) text += " regions=" + value_text(change.at("regions"));
  return text + fmt::format(", {} of {} arcs done", value_text(change.at("arcs_done")),
                            value_text(change.at("arcs")));
}

std::string properties_text(const Json& properties) {
  std::vector<std::vector<std::string>> rows{{"PROPERTY", "VALUE"}};
  std::string warnings;
  for (const auto& [name, value] : properties.items()) {
    if (name != "warnings")
      rows.push_back({name, name == "change" ? change_text(value) : value_text(value)});
    else
      for (const Json& warning : value)
        warnings += "warning: " + escaped(value_text(warning)) + "\n";
  }
  return aligned(rows) + warnings;
}

std::string largest_text(const Json& largest) {
  const auto name_in = [](const Json& entry, const std::string& field) {
    return entry.value(field, "base64:" + entry.value(field + "_base64", ""));
  };
  std::vector<std::vector<std::string>> partitions{{"PARTITION", "KEYS", "SIZE"}};
  for (const Json& each : largest.at("partitions"))
    partitions.push_back({name_in(each, "prefix"), value_text(each.at("keys")),
                          size_text(each.at("bytes").get<std::uint64_t>())});
  std::vector<std::vector<std::string>> keys{{"KEY", "SIZE"}};
  for (const Json& each : largest.at("keys"))
    keys.push_back({name_in(each, "key"), size_text(each.at("bytes").get<std::uint64_t>())});
  if (largest.at("partial").get<bool>())
    say("warning: some nodes did not report, so larger ones may be missing");
  if (keys.size() == 1) return "no keys were found\n";
  return (partitions.size() > 1 ? aligned(partitions) + "\n" : "") + aligned(keys);
}

int show_bucket(const BucketArguments& arguments) {
  const std::string target = target_of(arguments.name);
  if (!arguments.largest) return ask_and_print(arguments.reach, {"GET", target}, properties_text);
  return ask_and_print(arguments.reach, {"GET", target + "/largest"}, largest_text);
}

/// Those that have keys and no properties of their own.
std::set<std::string> unconfigured(const Json& document, std::set<std::string> used) {
  for (const Json& bucket : document.at("buckets"))
    used.erase(bucket.at("name").get<std::string>());
  return used;
}

/// Appends the columns of the usage to the heading, the defaults and the buckets.
void add_usage_columns(std::vector<std::vector<std::string>>& rows, const Json& document,
                       const Json& usage) {
  std::map<std::string, Json> entries;
  std::map<std::string, std::uint64_t> quotas;
  for (const Json& entry : usage.at("buckets")) entries[entry.value("name", "")] = entry;
  for (const Json& bucket : document.at("buckets"))
    quotas[bucket.value("name", "")] = bucket.value("quota", std::uint64_t{0});
  const std::uint64_t default_quota = document.at("defaults").value("quota", std::uint64_t{0});
  const std::size_t width = rows.front().size();
  rows.front().insert(rows.front().end(), {"QUOTA", "STORED"});
  std::ranges::move(rate_headings(), std::back_inserter(rows.front()));
  for (auto row = rows.begin() + 1; row != rows.end(); ++row) {
    const std::uint64_t quota = quotas.emplace(row->front(), default_quota).first->second;
    const auto entry = entries.find(row->front());
    row->resize(width);
    row->push_back(quota != 0 ? size_text(quota) : "-");
    if (entry == entries.end()) continue;
    row->push_back(size_cell(entry->second, "stored_bytes"));
    std::ranges::move(rate_cells(entry->second), std::back_inserter(*row));
  }
}

std::string list_text(const Json& document, const std::set<std::string>& used, const Json& usage) {
  std::vector<const char*> shown{"n",          "r",     "w",         "conflict", "ttl",
                                 "durability", "watch", "placement", "type"};
  if (document.at("defaults").contains("scope")) shown.insert(shown.end(), {"regions", "scope"});
  std::vector<std::vector<std::string>> rows{{"BUCKET"}};
  for (const char* const name : shown) {
    rows.front().emplace_back(name);
    std::ranges::transform(rows.front().back(), rows.front().back().begin(), [](char c) {
      return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
    });
  }
  const auto add = [&](const std::string& bucket, const Json& properties) {
    std::vector<std::string> row{bucket};
    for (const char* const name : shown)
      row.push_back(properties.contains(name) ? value_text(properties.at(name)) : "-");
    if (properties.contains("default_regions")) row.at(row.size() - 2) = "(defaults)";
    rows.push_back(std::move(row));
  };
  add("(defaults)", document.at("defaults"));
  for (const Json& bucket : document.at("buckets")) add(bucket.at("name"), bucket);
  for (const std::string& name : unconfigured(document, used))
    rows.push_back({name, "uses the defaults"});
  if (usage.contains("buckets")) add_usage_columns(rows, document, usage);
  return aligned(rows);
}

std::string list_json(Json document, const UsedBucketNames& used, const Json& usage) {
  const std::set<std::string> names = unconfigured(document, used.names);
  document["unconfigured"] = names;
  document["partial"] = used.partial;
  if (usage.contains("buckets")) document["usage"] = usage.at("buckets");
  return document.dump() + "\n";
}

int list_buckets(const Reach& reach) {
  if (reach.curl) return ask_and_print(reach, {"GET", "/v1/buckets"}, {});
  Result<client::Client> client = client_for(reach);
  if (!client) return tell_failure(client.error(), false);
  const UsedBucketNames used = fetch_used_buckets(*client, reach);
  if (used.failure) return tell_failure(*used.failure, false);
  if (used.partial)
    say("warning: buckets without properties of their own may be missing: a node did not respond, "
        "or runs a version that reports only 1000");
  const Json usage = fetch_usage(*client, reach, 10'000);
  Reach rendered = reach;
  rendered.json = false;
  return ask_and_print(rendered, {"GET", "/v1/buckets"}, [&](const Json& document) {
    return reach.json ? list_json(document, used, usage) : list_text(document, used.names, usage);
  });
}

/// Converts a TTL with one of the units of `--ttl`. Returns nothing for another unit or on
/// overflow.
std::optional<std::uint64_t> ttl_seconds(std::uint64_t count, char unit) {
  constexpr std::array<std::uint64_t, 4> factors{1, 60, 3600, 86'400};
  const std::size_t at = std::string_view("smhd").find(unit);
  if (at >= factors.size() || count > std::numeric_limits<std::uint64_t>::max() / factors.at(at))
    return std::nullopt;
  return count * factors.at(at);
}

/// "ttl=3600" as a member of a JSON object: numbers and truth values are what they look like.
std::optional<std::pair<std::string, Json>> parse_property(const std::string& typed) {
  const std::size_t equals = typed.find('=');
  if (equals == typed.npos || equals == 0) return std::nullopt;
  const std::string name = typed.substr(0, equals), value = typed.substr(equals + 1);
  if (name == "regions" || name == "home") return std::pair(name, Json(value));
  if (value == "true" || value == "false") return std::pair(name, Json(value == "true"));
  if (const auto bytes = parse_byte_size(value); bytes && name == "quota")
    return std::pair(name, Json(*bytes));
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error == std::errc{} && end == value.data() + value.size() && name != "placement")
    return std::pair(name, Json(number));
  if ((name == "ttl" || name == "history") && error == std::errc{} &&
      end + 1 == value.data() + value.size())
    if (const auto seconds = ttl_seconds(number, *end)) return std::pair(name, Json(*seconds));
  return std::pair(name, Json(value));
}

Request put_request(const std::string& target, const Json& properties) {
  return {"PUT", target, properties.dump(), {{"Content-Type", "application/json"}}};
}

/// The node plans a change of `regions`, and derives `n` from it.
int show_layout_plan(const BucketArguments& arguments, Request request, const Json& properties) {
  request.target += "?dry_run=1";
  Reach reach = arguments.reach;
  if (reach.timeout_ms == Reach().timeout_ms) reach.timeout_ms = region_plan_timeout_ms;
  return with_client(reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    try {
      print_text(arguments.reach.json
                     ? answer->body
                     : properties_text(properties) + layout_plan_text(Json::parse(answer->body)));
      return done;
    } catch (const Json::exception&) {
      return tell_failure(Error{ErrorCode::corruption, "cannot parse the node's response"}, false);
    }
  });
}

/// Reports an error if it returns nothing.
std::optional<Json> parse_properties(const BucketArguments& arguments, const char* command) {
  Json changes = Json::object();
  for (const std::string& typed : arguments.properties) {
    const auto property = parse_property(typed);
    if (!property) {
      say_error("expected a property as NAME=VALUE, got \"" + typed + "\"",
                fmt::format("ouro bucket {} -h", command));
      return std::nullopt;
    }
    changes[property->first] = property->second;
  }
  return changes;
}

int set_defaults(const BucketArguments& arguments) {
  const std::optional<Json> changes = parse_properties(arguments, "defaults");
  if (!changes) return wrong_usage;
  const auto render = [](const Json& answer) { return properties_text(answer.at("defaults")); };
  if (changes->empty()) return ask_and_print(arguments.reach, {"GET", "/v1/buckets"}, render);
  const Request request = put_request("/v1/buckets", {{"defaults", *changes}});
  if (arguments.dry_run) return show_layout_plan(arguments, request, *changes);
  if (const auto code = confirm_risks(arguments.reach, request, arguments.yes)) return *code;
  return ask_and_print(arguments.reach, request, render);
}

int set_bucket(const BucketArguments& arguments) {
  const std::optional<Json> parsed = parse_properties(arguments, "set");
  if (!parsed) return wrong_usage;
  const Json& changes = *parsed;
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  // A dry run shows the resulting properties.
  const Result<client::Answer> present =
      ask(*client, arguments.reach, {"GET", target_of(arguments.name)});
  if (!present || !present->ok()) return tell_failure(present, false);
  Json properties = Json::parse(present->body, nullptr, false);
  if (!properties.is_object())
    return tell_failure(Error{ErrorCode::corruption, "cannot parse the node's response"}, false);
  const bool is_strong = properties.value("conflict", "") == "strong";
  // A new typed bucket does not inherit the defaults that its type excludes.
  if (changes.contains("type") && changes.at("type") != "value" &&
      !properties.value("configured", false))
    for (const char* const excluded : {"conflict", "require_context"}) properties.erase(excluded);
  for (const char* const told :
       {"name", "configured", "change", "warnings", "default_regions", "as_of", "epoch"})
    properties.erase(told);
  api::JsonReader patch{nlohmann::json(changes)};
  for (const std::string& name : api::superseded_properties(nlohmann::json(properties), patch))
    properties.erase(name);
  properties.update(changes);
  Request request = put_request(target_of(arguments.name), changes);
  request.method = "PATCH";
  if (arguments.dry_run && changes.contains("regions"))
    return show_layout_plan(arguments, request, properties);
  const bool asks = !arguments.yes && !arguments.dry_run;
  if (const auto code = confirm_risks(arguments.reach, request, !asks)) return *code;
  if (arguments.dry_run && is_strong) {
    // Few of its properties can change.
    Request trial = request;
    trial.target += "?dry_run=1";
    const Result<client::Answer> answer = ask(*client, arguments.reach, trial);
    if (!answer || !answer->ok()) return tell_failure(answer, false);
  }
  if (arguments.dry_run) {
    print_text(arguments.reach.json ? properties.dump() + "\n" : properties_text(properties));
    return done;
  }
  return ask_and_print(arguments.reach, request, [](const Json& answer) {
    return answer.is_object() ? properties_text(answer) : std::string();
  });
}

int say_what_truncates(const BucketArguments& arguments, bool* has_keys = nullptr) {
  const std::string target = "/v1/kv/" + percent_encode(arguments.name, false) + "?limit=1000";
  return ask_and_print(arguments.reach, {"GET", target}, [&](const Json& page) {
    const std::size_t keys = page.value("items", Json::array()).size();
    const bool more = page.value("more", false);
    if (has_keys != nullptr) *has_keys = more || keys > 0;
    return fmt::format("{}{} of {} would be deleted\n", more ? "more than " : "",
                       with_noun(keys, "key"), arguments.name);
  });
}

int say_what_drops(const BucketArguments& arguments) {
  bool configured = false;
  const int code =
      ask_and_print(arguments.reach, {"GET", target_of(arguments.name)}, [&](const Json& bucket) {
        configured = bucket.value("configured", false);
        return configured ? arguments.name + " would be dropped with all its keys\n"
                          : std::string();
      });
  if (code != done || configured || arguments.reach.json || arguments.reach.curl) return code;
  bool has_keys = false;
  const int counted = say_what_truncates(arguments, &has_keys);
  if (counted != done || has_keys) return counted;
  say_error(arguments.name + " has neither keys nor properties, so it cannot be dropped",
            "ouro bucket list shows the existing buckets");
  return not_found;
}

/// How the command ends if the keys are not to go after all.
std::optional<int> held_back(const BucketArguments& arguments) {
  if (arguments.yes || arguments.reach.curl) return std::nullopt;
  return refusal("Delete all keys of " + arguments.name + "?",
                 "pass --yes to delete all keys of " + arguments.name);
}

void add_removal_flags(CLI::App& command, BucketArguments& arguments) {
  command.add_flag("--ignore-unreachable", arguments.ignore_unreachable,
                   "Go on even if nodes that do not answer could still serve the bucket");
  command.add_flag("--discard-unsaved", arguments.discard_unsaved,
                   "Go on even if the backup follower has not saved the last writes");
}

Request removal_request(const BucketArguments& arguments, std::string target) {
  if (arguments.ignore_unreachable)
    target = with_query_parameter(target, "ignore_unreachable", "1");
  if (arguments.discard_unsaved) target = with_query_parameter(target, "discard_unsaved", "1");
  return {"DELETE", std::move(target)};
}

int drop_bucket(const BucketArguments& arguments) {
  const Request request = removal_request(arguments, target_of(arguments.name));
  show_risks(arguments.reach, request);
  if (arguments.dry_run) return say_what_drops(arguments);
  if (const auto held = held_back(arguments)) return *held;
  return ask_and_print(arguments.reach, request,
                       [&](const Json&) { return arguments.name + " was dropped\n"; });
}

int truncate_bucket(const BucketArguments& arguments) {
  const Request request =
      removal_request(arguments, target_of(arguments.name) + "?keep=properties");
  show_risks(arguments.reach, request);
  if (arguments.dry_run) return say_what_truncates(arguments);
  if (const auto held = held_back(arguments)) return *held;
  return ask_and_print(arguments.reach, request,
                       [&](const Json&) { return arguments.name + " was truncated\n"; });
}

int convert_or_abort(const BucketArguments& arguments) {
  const std::optional<Json> changes = parse_properties(arguments, "convert");
  if (!changes) return wrong_usage;
  if (changes->empty() && !arguments.abort) {
    say_error("expected a property such as conflict=strong, or --abort", "ouro bucket convert -h");
    return wrong_usage;
  }
  const std::string patch = changes->dump(-1, ' ', false, Json::error_handler_t::replace);
  return run_conversion({arguments.reach, arguments.name, arguments.abort ? "" : patch,
                         arguments.workers, arguments.yes, arguments.dry_run});
}

void add_bucket_defaults(CLI::App& group, Chosen& chosen) {
  const auto arguments = std::make_shared<BucketArguments>();
  CLI::App& defaults = add_command(
      group, "defaults", "Show or change the properties of buckets that have none of their own",
      "  ouro bucket defaults\n"
      "  ouro bucket defaults regions=eu:3,us:3 scope=global\n"
      "                                              store them in both regions");
  defaults.add_option("PROPERTY", arguments->properties, "NAME=VALUE");
  defaults.add_flag("--dry-run", arguments->dry_run, "Show the plan without applying it");
  defaults.add_flag("--yes", arguments->yes, "Do not prompt if the change puts data at risk");
  add_reach(defaults, arguments->reach);
  on_chosen(defaults, chosen, [arguments] { return set_defaults(*arguments); });
}

void add_bucket_convert(CLI::App& group, Chosen& chosen) {
  CLI::App& convert = add_command(
      group, "convert",
      "Make a bucket strong, change its placement or lower its shards, keeping its keys",
      "  ouro bucket convert users conflict=strong --dry-run\n"
      "  ouro bucket convert users conflict=strong --yes\n"
      "  ouro bucket convert orders placement=/\n"
      "  ouro bucket convert bank shards=2\n"
      "  ouro bucket convert users --abort");
  const auto arguments = std::make_shared<BucketArguments>();
  convert.add_option("BUCKET", arguments->name)->required();
  convert.add_option("PROPERTY", arguments->properties, "NAME=VALUE");
  convert.add_flag("--dry-run", arguments->dry_run,
                   "Check the keys and show the plan without applying it");
  convert.add_flag("--yes", arguments->yes, "Do not prompt for confirmation");
  convert.add_flag("--abort", arguments->abort, "Undo an unfinished conversion");
  convert.add_option("--parallel", arguments->workers, "Number of parallel transfers")
      ->check(CLI::Range(1, 16));
  add_node(convert, arguments->reach);
  convert.add_flag("--json", arguments->reach.json, "Print the result as JSON");
  on_chosen(convert, chosen, arguments, convert_or_abort);
}

}  // namespace

void add_buckets(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "bucket", "Manage buckets and their properties",
                                "  ouro bucket list\n"
                                "  ouro bucket set sessions ttl=1h conflict=lww\n"
                                "  ouro bucket set users placement=/ require_context=true");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<BucketArguments>();
  const auto with_name = [&](const char* word, const char* help,
                             const char* examples) -> CLI::App& {
    CLI::App& command = add_command(group, word, help, examples);
    command.add_option("BUCKET", arguments->name)->required();
    add_reach(command, arguments->reach);
    return command;
  };
  CLI::App& list = add_command(
      group, "list", "List the buckets that have keys or custom properties", "  ouro bucket list");
  add_reach(list, arguments->reach);
  on_chosen(list, chosen, [arguments] { return list_buckets(arguments->reach); });
  CLI::App& show =
      with_name("show", "Show the properties of a bucket", "  ouro bucket show sessions");
  show.add_flag("--largest", arguments->largest,
                "Estimate its largest partitions and keys instead");
  on_chosen(show, chosen, arguments, show_bucket);
  CLI::App& set = with_name(
      "set", "Create or update a bucket; omitted properties are unchanged",
      "  ouro bucket set sessions ttl=3600 conflict=lww durability=os\n"
      "  ouro bucket set sessions n=5                add replicas; bucket show reports progress\n"
      "  ouro bucket set orders history=24h          keep changes for watches and restores\n"
      "  ouro bucket set photos quota=20GiB\n"
      "  ouro bucket set bank conflict=strong shards=8   raise shards later to grow\n"
      "  ouro bucket set profiles type=document      only while the bucket is empty\n"
      "  ouro bucket set users regions=eu:3,us:3 scope=global\n"
      "                                              replicas in each region\n"
      "Properties: n r w pr pw conflict (siblings, lww, strong) durability (disk, os, memory)\n"
      "  sloppy require_context watch ttl siblings_max value_max quota placement shards shard_mib\n"
      "  type (value, document, counter, set, dynamodb) regions scope (local, global, each) home\n"
      "  history history_mib old_values aws_settings (enforce, record)");
  set.add_option("PROPERTY", arguments->properties, "NAME=VALUE")->required();
  set.add_flag("--dry-run", arguments->dry_run, "Show the result without applying it");
  set.add_flag("--yes", arguments->yes, "Do not prompt if the change puts data at risk");
  on_chosen(set, chosen, [arguments] { return set_bucket(*arguments); });
  add_bucket_defaults(group, chosen);
  CLI::App& truncate = with_name("truncate", "Delete all keys of a bucket and keep its properties",
                                 "  ouro bucket truncate sessions --yes");
  truncate.add_flag("--yes", arguments->yes, "Do not prompt for confirmation");
  truncate.add_flag("--dry-run", arguments->dry_run, "Count the keys without deleting them");
  on_chosen(truncate, chosen, [arguments] { return truncate_bucket(*arguments); });
  CLI::App& drop = with_name("drop", "Delete a bucket, including its keys and properties",
                             "  ouro bucket drop sessions --yes");
  drop.add_flag("--yes", arguments->yes, "Do not prompt for confirmation");
  drop.add_flag("--dry-run", arguments->dry_run,
                "Check whether the bucket can be dropped, without dropping it");
  for (CLI::App* const each : {&truncate, &drop}) add_removal_flags(*each, *arguments);
  on_chosen(drop, chosen, [arguments] { return drop_bucket(*arguments); });
  add_bucket_convert(group, chosen);
  add_shard_commands(group, chosen);
}

}  // namespace ouro::cli
