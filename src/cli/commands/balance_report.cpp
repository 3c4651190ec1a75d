#include "cli/commands/balance_report.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace ouro::cli {
namespace {

constexpr double imbalance_ratio = 2;
constexpr std::uint64_t data_imbalance_min = std::uint64_t{64} << 20;
/// Table files differ by several memtables merely because nodes compact at different times.
constexpr std::uint64_t file_imbalance_min = std::uint64_t{1} << 30;
/// An arc is oversized if it has this many times the bytes of the emptier node's mean arc.
constexpr std::uint64_t oversized_arc_ratio = 4;

struct Holding {
  std::string name;
  double weight = 1;
  std::vector<std::uint64_t> arc_bytes;
  std::string largest_arc_bucket;
  std::uint64_t data = 0, files = 0, hints = 0;
};

std::optional<Holding> holding_of(const Json& node, const Json& arcs) {
  Holding holding;
  holding.name = node.value("name", "");
  holding.weight = node.value("weight", 0.0);
  if (node.value("status", "") != "active" || holding.weight <= 0) return std::nullopt;
  if (const Json hints = node.value("hints", Json()); hints.is_object())
    holding.hints = hints.value("bytes", std::uint64_t{0});
  for (const Json& figures : arcs.at("nodes")) {
    // A node that did not respond has no figures.
    if (figures.value("node", "") != holding.name || figures.value("measuring", true)) continue;
    for (const Json& bytes : figures.value("bytes", Json::array())) {
      holding.arc_bytes.push_back(bytes.get<std::uint64_t>());
      holding.data += holding.arc_bytes.back();
    }
    holding.largest_arc_bucket = figures.value("largest_arc_bucket", "");
    holding.files = figures.value("table_bytes", std::uint64_t{0});
    return holding;
  }
  return std::nullopt;
}

struct Imbalance {
  const Holding& most;
  const Holding& least;
};

/// The amounts must differ both as they are and per weight: nodes that each store every arc hold
/// the same, whatever their weights.
std::optional<Imbalance> find_imbalance(const std::vector<Holding>& nodes,
                                        std::uint64_t Holding::*amount, std::uint64_t gap_min) {
  const auto per_weight = [amount](const Holding& node) {
    return static_cast<double>(node.*amount) / node.weight;
  };
  const Holding& most = *std::ranges::max_element(nodes, {}, per_weight);
  const Holding& least = *std::ranges::min_element(nodes, {}, per_weight);
  const double limit = imbalance_ratio * per_weight(least) * std::max(most.weight, least.weight);
  if (most.*amount < least.*amount + gap_min || static_cast<double>(most.*amount) < limit)
    return std::nullopt;
  return Imbalance{most, least};
}

BalanceFinding explain_data(const Holding& most, const Holding& least) {
  const std::string fact = fmt::format("{} holds {} of data and {} only {}", most.name,
                                       size_text(most.data), least.name, size_text(least.data));
  const std::uint64_t usual = least.data / std::max<std::size_t>(least.arc_bytes.size(), 1);
  // The second limit is for a node that is nearly empty, beside which every arc looks large.
  const std::uint64_t limit =
      std::max(oversized_arc_ratio * usual, std::ranges::max(most.arc_bytes) / oversized_arc_ratio);
  std::uint64_t count = 0, bytes = 0;
  for (const std::uint64_t arc : most.arc_bytes) {
    if (arc <= limit) continue;
    ++count;
    bytes += arc;
  }
  if (2 * bytes < most.data - least.data)
    return {
        fmt::format("{}, because it has data in {} arcs and {} in {}: check that the zones have "
                    "equal total weights",
                    fact, most.arc_bytes.size(), least.name, least.arc_bytes.size()),
        "ouro cluster status"};
  const std::string& bucket = most.largest_arc_bucket;
  return {
      fmt::format("{}, because {} of it is in {}{}: a partition, set or value is never split "
                  "among nodes, so use smaller ones",
                  fact, size_text(bytes), count == 1 ? "one arc" : fmt::format("{} arcs", count),
                  bucket.empty() ? "" : ", above all of bucket " + bucket),
      "ouro api GET /v1/arcs"};
}

BalanceFinding explain_files(const Holding& most, const Holding& least) {
  const std::string fact = fmt::format("{} has {} of table files and {} only {}", most.name,
                                       size_text(most.files), least.name, size_text(least.files));
  if (2 * most.hints >= most.files - least.files)
    return {fmt::format("{}, because it keeps {} of hints", fact, size_text(most.hints)),
            "ouro hints list"};
  return {fact + ", although their data is similar in size: it may have garbage to reclaim",
          shell_command(with_operands({"ouro", "node", "compact"}, {most.name}))};
}

}  // namespace

bool can_compare_nodes(const Json& overview) {
  const Json nodes = overview.value("nodes", Json::array());
  const auto is_stale = [](const Json& node) { return node.value("stale", true); };
  return nodes.size() > 1 && std::ranges::none_of(nodes, is_stale) &&
         overview.value("transfers", Json::object()).value("arcs", 0) == 0;
}

bool is_measuring(const Json& arcs) {
  return std::ranges::any_of(arcs.value("nodes", Json::array()),
                             [](const Json& node) { return node.value("measuring", false); });
}

std::vector<BalanceFinding> balance_findings(const Json& overview, const Json& arcs) {
  if (!arcs.contains("nodes")) return {};
  std::map<std::string, std::vector<Holding>> regions;
  for (const Json& node : overview.value("nodes", Json::array()))
    if (std::optional<Holding> holding = holding_of(node, arcs))
      regions[node.value("region", "")].push_back(std::move(*holding));
  std::vector<BalanceFinding> findings;
  for (const auto& [region, nodes] : regions) {
    if (const auto data = find_imbalance(nodes, &Holding::data, data_imbalance_min))
      findings.push_back(explain_data(data->most, data->least));
    else if (const auto files = find_imbalance(nodes, &Holding::files, file_imbalance_min))
      findings.push_back(explain_files(files->most, files->least));
  }
  return findings;
}

}  // namespace ouro::cli
