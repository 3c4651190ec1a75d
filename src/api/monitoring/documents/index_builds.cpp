#include "api/monitoring/documents/index_builds.hpp"

#include "api/http/json_parts.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

/// A document maps each id to the built share, and the id with this suffix to keys in hexadecimal.
constexpr const char* oversized_suffix = "-oversized";

IndexReports index_reports_in(const Json& document) {
  IndexReports reports;
  for (const auto& [name, share] : document.items()) {
    const std::optional<std::uint64_t> id = parse_integer<std::uint64_t>(name, 16);
    if (!id || !share.is_number()) continue;
    kv::IndexReport& report = reports[*id];
    report.built = std::clamp(share.get<double>(), 0.0, 1.0);
    for (const Json& hex : document.value(name + oversized_suffix, Json::array()))
      if (auto key = hex.is_string() ? from_hex(hex.get<std::string>()) : std::nullopt)
        report.oversized.push_back(*std::move(key));
  }
  return reports;
}

}  // namespace

std::string index_builds_json(const IndexReports& reports) {
  Json document = Json::object();
  for (const auto& [id, report] : reports) {
    document[hex16(id)] = report.built;
    for (const std::string& key : report.oversized)
      document[hex16(id) + oversized_suffix].push_back(to_hex(key));
  }
  return dump_json(document);
}

std::map<NodeId, IndexReports> parse_index_builds(const cluster::View& view,
                                                  const std::vector<NodeDocument>& nodes) {
  std::map<NodeId, IndexReports> reports;
  for (const NodeDocument& node : nodes) {
    const cluster::Node* const member = view.node_named(node.node);
    const Json document = Json::parse(node.text, nullptr, false);
    if (member != nullptr && node.error.empty() && document.is_object())
      reports[member->id] = index_reports_in(document);
  }
  return reports;
}

IndexStatus index_status(const cluster::View& view, const std::string& bucket,
                         const cluster::IndexDefinition& index,
                         const std::map<NodeId, IndexReports>& nodes,
                         const std::function<bool(NodeId)>& reachable) {
  std::map<NodeId, double> shares;
  std::set<std::string> oversized;
  for (const auto& [node, reports] : nodes) {
    const kv::IndexReport report =
        reports.contains(index.id) ? reports.at(index.id) : kv::IndexReport();
    shares[node] = report.built;
    oversized.insert(report.oversized.begin(), report.oversized.end());
  }
  const auto share_of = [&shares](NodeId node) {
    return shares.contains(node) ? shares.at(node) : 0;
  };
  const auto is_built = [&share_of](NodeId node) { return share_of(node) >= 1; };
  std::set<NodeId> replicas, counted;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
    for (const NodeId node : view.replicas(arc, view.bucket(bucket).family()).reads)
      replicas.insert(node);
  for (const NodeId node : replicas)
    if (shares.contains(node) || reachable(node)) counted.insert(node);
  if (counted.empty()) counted = replicas;
  IndexStatus status{index};
  status.oversized = !oversized.empty();
  for (const std::string& key : oversized)
    if (status.oversized_keys.size() < kv::oversized_keys_listed)
      status.oversized_keys.push_back(key);
  double sum = 0;
  for (const NodeId node : counted) {
    sum += share_of(node);
    const cluster::Node* const member = view.node(node);
    if (!is_built(node) && member != nullptr) status.waiting_for.push_back(member->name);
  }
  status.ready = status.waiting_for.empty();
  status.percent =
      status.ready
          ? 100
          : std::min(99U, static_cast<unsigned>(100 * sum / static_cast<double>(counted.size())));
  return status;
}

}  // namespace ouro::api
