#include "cli/commands/ring_commands.hpp"

#include "cli/commands/cluster_report.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/region_report.hpp"
#include "cli/exit_code.hpp"
#include "cli/plural.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "client/client.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <map>
#include <utility>

namespace ouro::cli {
namespace {

struct RingArguments {
  Reach reach;
  std::string bucket, key;
  std::vector<std::string> down;   ///< Nodes by name, as if they were dead.
  std::vector<std::string> leave;  ///< Nodes by name, as if they left.
  std::vector<std::string> join;   ///< New nodes, each "ZONE" or "ZONE:WEIGHT".
  std::string region;              ///< Of the new nodes.
};

constexpr std::size_t cells_max = 1024;
constexpr std::size_t cells_per_line = 64;
constexpr std::string_view letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

Error not_understood() {
  return Error{ErrorCode::corruption,
               "cannot parse the response; the server may be a newer Ouro or another service"};
}

char letter_of(std::size_t index) { return index < letters.size() ? letters[index] : '+'; }

std::string ring_node_table(const Json& nodes) {
  std::vector<std::vector<std::string>> rows{
      {"", "NODE", "STATE", "ZONE", "WEIGHT", "ARCS", "SHARE", "HTTP", "PEER"}};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const Json& node = nodes[i];
    const std::string zone = node.at("zone");
    rows.push_back({std::string(1, letter_of(i)), node.at("name"),
                    state_word(node.at("reachable").get<bool>() ? "up" : "unreachable"),
                    zone.empty() ? "-" : zone, std::to_string(node.at("weight").get<unsigned>()),
                    std::to_string(node.at("arcs").get<unsigned>()),
                    fmt::format("{:.1f}%", node.at("share").get<double>() * 100), node.at("http"),
                    node.at("peer")});
  }
  add_region_column(rows, nodes, "ZONE");
  return aligned(rows);
}

/// One letter for each arc, clockwise from token 0.
std::string arc_picture(const Json& owners, const Json& nodes) {
  if (owners.size() > cells_max) return "(too many arcs to draw: --json lists their owners)\n";
  std::map<std::string, char> letter;
  for (std::size_t i = 0; i < nodes.size(); ++i) letter[nodes[i].at("name")] = letter_of(i);
  std::string text;
  for (std::size_t i = 0; i < owners.size(); ++i) {
    if (i % cells_per_line == 0) text += fmt::format("{}{:>5}  ", i > 0 ? "\n" : "", i);
    const auto at = letter.find(owners[i]);
    text += at != letter.end() ? at->second : '?';
  }
  return text + "\n";
}

std::string arc_pictures(const Json& ring) {
  if (!ring.contains("regions")) return arc_picture(ring.at("owners"), ring.at("nodes"));
  std::string text;
  for (const Json& region : ring.at("regions")) {
    const Json& owners = region.at("owners");
    text += fmt::format(
        "{}region {}{}:\n{}", text.empty() ? "" : "\n", region.at("name").get<std::string>(),
        region.at("first") == true ? " (first)" : "",
        owners.empty() ? "(owns no arcs)\n" : arc_picture(owners, ring.at("nodes")));
  }
  return text;
}

std::string joined(const Json& names) {
  std::string text;
  for (const Json& name : names) text += (text.empty() ? "" : " ") + name.get<std::string>();
  return text.empty() ? "-" : text;
}

/// "b:2" as {"zone":"b","weight":2}.
Json seat_of(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  Json seat{{"zone", text.substr(0, colon)}};
  if (colon != text.npos) {
    const Json weight = Json::parse(text.substr(colon + 1), nullptr, false);
    seat["weight"] = weight.is_discarded() ? Json(text.substr(colon + 1)) : weight;
  }
  return seat;
}

Json question_of(const RingArguments& command) {
  Json body = Json::object();
  if (!command.down.empty()) body["down"] = command.down;
  if (!command.leave.empty()) body["leave"] = command.leave;
  for (const std::string& node : command.join) {
    body["join"].push_back(seat_of(node));
    if (!command.region.empty()) body["join"].back()["region"] = command.region;
  }
  return body;
}

std::string arcs_text(const Json& arcs, std::size_t total) {
  if (arcs.empty()) return "all";
  return fmt::format("{} of {}", total - arcs.size(), total);
}

std::string shard_outage_text(const Json& outage) {
  const auto total = outage.value("shards", std::size_t{0});
  if (total == 0) return "";
  const Json& unavailable = outage.at("unavailable_shards");
  std::map<std::string, Json> by_bucket;
  for (const Json& shard : unavailable)
    by_bucket[shard.at("bucket").get<std::string>()].push_back(shard.at("shard").dump());
  std::vector<std::vector<std::string>> rows{{"STRONG BUCKET", "SHARDS WITHOUT A MAJORITY"}};
  for (const auto& [bucket, shards] : by_bucket) rows.push_back({bucket, joined(shards)});
  return fmt::format("\nShards of strong buckets still available: {}\n{}",
                     arcs_text(unavailable, total),
                     unavailable.empty() ? "" : "\n" + aligned(rows));
}

/// Empty if the overview is forbidden or has no verdict: the ring is useful without it.
std::string replication_line(client::Client& client, const Reach& reach) {
  const Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/overview"});
  const Json overview = answer ? Json::parse(answer->body, nullptr, false) : Json();
  if (!overview.contains("replication")) return "";
  return "\n" + escaped(overview.at("replication").value("sentence", "")) + "\n";
}

/// Scripts stop a node if this succeeds, so a response without a verdict must fail too.
int stop_exit_code(std::string_view json) {
  const Json outage = Json::parse(json, nullptr, false);
  if (outage.contains("safe")) return outage.at("safe") == true ? done : failed;
  say_error("the node did not say whether the stop is safe, or count the nodes that are down",
            "pass a node of release 0.9.0 or later with --node, or check ouro cluster status");
  return failed;
}

/// No request for the ring changes anything, whatever its method.
int ask_about_ring(const Reach& reach, const Request& request,
                   Result<std::string> (*render)(std::string_view)) {
  return with_client(reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, reach, request);
    if (!answer || !answer->ok()) return tell_failure(answer, false);
    const Result<std::string> text = reach.json ? answer->body : render(answer->body);
    if (!text) return tell_failure(text.error(), false);
    print_text(*text);
    if (render == ring_text && !reach.json) print_text(replication_line(client, reach));
    return render == outage_text ? stop_exit_code(answer->body) : done;
  });
}

/// Empty for no buckets.
std::string affected_buckets(const Json& list) {
  std::vector<std::string> names = list.value("buckets", std::vector<std::string>());
  if (list.value("buckets_truncated", false)) names.emplace_back("more");
  if (list.value("defaults", false)) names.insert(names.begin(), "all unconfigured buckets");
  if (list.value("metadata", false)) names.emplace_back("the cluster's metadata");
  return escaped(fmt::format("{}", fmt::join(names, ", ")));
}

std::string stop_verdict(const Json& outage) {
  std::string text;
  if (const Json unready = outage.value("unready", Json::array()); !unready.empty())
    text += "Catching up or not responding: " + joined(unready) + "\n";
  if (const std::string names =
          affected_buckets(outage.value("tolerating_no_stop", Json::object()));
      !names.empty())
    text += "Unavailable during any stop, also on a healthy cluster: " + names + "\n";
  if (!outage.value("safe", true))
    text += "The stop is not safe. These would lose a quorum: " +
            affected_buckets(outage.at("losing_quorum")) + "\n";
  return text.empty() ? text : "\n" + text;
}

}  // namespace

Result<std::string> ring_text(std::string_view json) try {
  const Json ring = Json::parse(json);
  return fmt::format("cluster {}  epoch {}  {}  {} arcs  n={}\n\n{}\n{}",
                     ring.at("cluster").get<std::string>(), ring.at("epoch").get<std::uint64_t>(),
                     with_noun(ring.at("nodes").size(), "node"), ring.at("arcs").get<std::size_t>(),
                     ring.at("n").get<unsigned>(), ring_node_table(ring.at("nodes")),
                     arc_pictures(ring));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> locate_text(std::string_view json) try {
  const Json place = Json::parse(json);
  std::vector<std::vector<std::string>> regions{{"REGION", "REPLICAS", "FALLBACKS"}};
  for (const Json& region : place.value("regions", Json::array()))
    regions.push_back(
        {region.at("name"), joined(region.at("replicas")), joined(region.at("fallbacks"))});
  return fmt::format(
      "token      {}\narc        {}\nepoch      {}\nprimary    {}\nreplicas   {}\n"
      "fallbacks  {}\n{}{}",
      place.at("token").get<std::string>(), place.at("arc").get<unsigned>(),
      place.at("epoch").get<std::uint64_t>(), place.at("primary").get<std::string>(),
      joined(place.at("preference_list")), joined(place.at("fallbacks")),
      place.contains("shard") ? "shard      " + place.at("shard").dump() + "\n" : "",
      regions.size() > 1 ? "\n" + aligned(regions) : "");
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> outage_text(std::string_view json) try {
  const Json outage = Json::parse(json);
  const std::size_t total = outage.at("arcs");
  std::vector<std::vector<std::string>> rows{{"N", "READS", "WRITES", "DATA", "BUCKETS"}};
  for (const Json& of : outage.at("by_n")) {
    std::string buckets = joined(of.at("buckets"));
    if (of.value("buckets_truncated", false)) buckets += " and more";
    if (of.at("defaults").get<bool>())
      buckets = buckets == "-" ? (of.contains("regions") ? "unconfigured" : "all")
                               : "any with the default N, and " + buckets;
    if (of.contains("regions")) rows.front().front() = "REGIONS";
    rows.push_back(
        {of.contains("regions") ? quorum_place(of) : std::to_string(of.at("n").get<unsigned>()),
         arcs_text(of.at("no_reads"), total), arcs_text(of.at("no_writes"), total),
         arcs_text(of.at("no_replica"), total), std::move(buckets)});
  }
  std::string down = joined(outage.at("down"));
  if (const Json others = outage.value("already_down", Json::array()); !others.empty())
    down += " and, already, " + joined(others);
  return fmt::format(
      "Arcs still available with {} down (DATA: at least one replica is up):\n\n{}{}{}", down,
      aligned(rows), shard_outage_text(outage), stop_verdict(outage));
} catch (const Json::exception&) {
  return not_understood();
}

void add_ring(CLI::App& app, Chosen& chosen) {
  const auto ring = std::make_shared<RingArguments>();
  ring->reach.timeout_ms = 5000;
  CLI::App& command = add_command(app, "ring", "Show data placement on the ring",
                                  "  ouro ring show\n  ouro ring locate cities lisbon");
  command.require_subcommand(1);
  CLI::App& show =
      add_command(command, "show", "Show the nodes and the arcs (partitions) that they own",
                  "  ouro ring show\n  ouro ring show --json");
  CLI::App& locate = add_command(command, "locate", "Show which nodes store a key",
                                 "  ouro ring locate cities lisbon");
  locate.add_option("BUCKET", ring->bucket)->required();
  locate.add_option("KEY", ring->key)->required();
  CLI::App& what_if = add_command(
      command, "what-if", "Predict the effect of node failures or of a topology change",
      "  ouro ring what-if --down n1 --down n2      fails if it is not safe to stop both now\n"
      "  ouro ring what-if --join b --join b:2      data moved to two new nodes in zone b\n"
      "  ouro ring what-if --leave n3");
  auto* const down = what_if.add_option("--down", ring->down, "Assume that this node is down");
  what_if
      .add_option("--join", ring->join,
                  "Assume that a node joins in this zone, with an optional weight")
      ->type_name("ZONE[:WEIGHT]")
      ->excludes(down);
  what_if
      .add_option("--region", ring->region, "Region of the nodes that join; the first by default")
      ->needs("--join");
  what_if.add_option("--leave", ring->leave, "Assume that this node leaves")->excludes(down);
  for (CLI::App* const each : {&show, &locate, &what_if}) {
    add_node(*each, ring->reach);
    add_json_and_curl(*each, ring->reach);
  }
  on_chosen(show, chosen, [ring] {
    return ask_about_ring(ring->reach, {"GET", "/v1/ring"}, ring_text);
  });
  on_chosen(locate, chosen, [ring] {
    const Request request{"GET", client::locate_target(ring->bucket, ring->key)};
    return ask_about_ring(ring->reach, request, locate_text);
  });
  on_chosen(what_if, chosen, [ring] {
    ring->reach.timeout_ms = 62'000;  // the node computes a plan
    return ask_about_ring(ring->reach, Request::post("/v1/ring/what-if", question_of(*ring)),
                          ring->down.empty() ? imagined_text : outage_text);
  });
}

}  // namespace ouro::cli
