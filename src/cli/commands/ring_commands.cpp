#include "cli/commands/ring_commands.hpp"

#include "cli/commands/cluster_commands.hpp"
#include "cli/commands/cluster_report.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/plural.hpp"
#include "cli/report.hpp"
#include "client/client.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <map>
#include <utility>

namespace ouro::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t cells_max = 1024;
constexpr std::size_t cells_per_line = 64;
constexpr std::string_view letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
constexpr std::chrono::milliseconds timeout = std::chrono::seconds(5);
constexpr std::chrono::milliseconds planning = std::chrono::seconds(62);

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
  return aligned(rows);
}

/// One letter for each arc, clockwise from token 0.
std::string arc_picture(const Json& ring) {
  const Json& owners = ring.at("owners");
  if (owners.size() > cells_max) return "(too many arcs to draw: --json lists their owners)\n";
  std::map<std::string, char> letter;
  const Json& nodes = ring.at("nodes");
  for (std::size_t i = 0; i < nodes.size(); ++i) letter[nodes[i].at("name")] = letter_of(i);
  std::string text;
  for (std::size_t i = 0; i < owners.size(); ++i) {
    if (i % cells_per_line == 0) text += fmt::format("{}{:>5}  ", i > 0 ? "\n" : "", i);
    const auto at = letter.find(owners[i]);
    text += at != letter.end() ? at->second : '?';
  }
  return text + "\n";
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

std::string question_of(const RingCommand& command) {
  Json body = Json::object();
  if (!command.down.empty()) body["down"] = command.down;
  if (!command.leave.empty()) body["leave"] = command.leave;
  for (const std::string& node : command.join) body["join"].push_back(seat_of(node));
  return body.dump();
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

Result<std::string> answer_text(const RingCommand& command, const std::string& json) {
  if (command.json) return json;
  if (command.what_if) return command.down.empty() ? imagined_text(json) : outage_text(json);
  return command.locate ? locate_text(json) : ring_text(json);
}

}  // namespace

Result<std::string> ring_text(std::string_view json) try {
  const Json ring = Json::parse(json);
  return fmt::format("cluster {}  epoch {}  {}  {} arcs  n={}\n\n{}\n{}",
                     ring.at("cluster").get<std::string>(), ring.at("epoch").get<std::uint64_t>(),
                     with_noun(ring.at("nodes").size(), "node"), ring.at("arcs").get<std::size_t>(),
                     ring.at("n").get<unsigned>(), ring_node_table(ring.at("nodes")),
                     arc_picture(ring));
} catch (const Json::exception&) {
  return not_understood();
}

Result<std::string> locate_text(std::string_view json) try {
  const Json place = Json::parse(json);
  return fmt::format(
      "token      {}\narc        {}\nepoch      {}\nprimary    {}\nreplicas   {}\n"
      "fallbacks  {}\n",
      place.at("token").get<std::string>(), place.at("arc").get<unsigned>(),
      place.at("epoch").get<std::uint64_t>(), place.at("primary").get<std::string>(),
      joined(place.at("preference_list")), joined(place.at("fallbacks")));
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
      buckets = buckets == "-" ? "all" : "any with the default N, and " + buckets;
    rows.push_back({std::to_string(of.at("n").get<unsigned>()), arcs_text(of.at("no_reads"), total),
                    arcs_text(of.at("no_writes"), total), arcs_text(of.at("no_replica"), total),
                    std::move(buckets)});
  }
  return fmt::format(
      "Arcs still available with {} down (DATA: at least one replica is up):\n\n{}{}",
      joined(outage.at("down")), aligned(rows), shard_outage_text(outage));
} catch (const Json::exception&) {
  return not_understood();
}

int run_ring_command(const RingCommand& command) {
  const Result<Connection> connection = connect(command.nodes, command.connection);
  if (!connection) {
    say_error(connection.error().message, "");
    return wrong_usage;
  }
  ClusterRequest request{"/v1/ring", ""};
  if (command.locate) request.target = client::locate_target(command.bucket, command.key);
  if (command.what_if) request = {"/v1/ring/what-if", question_of(command)};
  if (command.curl) return print_curl_line(request, *connection);
  client::Client client(connection->nodes, connection->credentials);
  const Result<client::Answer> answer = request.posts()
                                            ? client.post(request.target, request.body, planning)
                                            : client.fetch(request.target, timeout);
  if (!answer || !answer->ok()) {
    say_error(answer ? answer->detail : answer.error().message, access_hint(answer));
    return exit_code_of(answer, false);
  }
  const Result<std::string> text = answer_text(command, answer->body);
  if (!text) {
    say_error(text.error().message, "");
    return failed;
  }
  print_text(*text);
  return done;
}

}  // namespace ouro::cli
