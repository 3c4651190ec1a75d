#include "api/monitoring/documents/hints_json.hpp"

#include "api/http/json_parts.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace ouro::api {
namespace {

double seconds_since(WallTime then, WallTime now) {
  if (then == 0 || then > now) return 0;
  return std::round(static_cast<double>(now - then) / 1e5) / 10;
}

}  // namespace

std::string node_name(NodeId id, const cluster::View& view) {
  const cluster::Node* const node = view.node(id);
  return node != nullptr ? node->name : "#" + std::to_string(to_integer(id));
}

std::string hints_json(const kv::HintReport& report, const cluster::View& view, WallTime now) {
  Json targets = Json::array();
  std::uint64_t hints = 0, bytes = 0;
  double oldest = 0;
  for (const kv::HintTarget& target : report.targets) {
    const double age = seconds_since(target.oldest, now);
    hints += target.hints;
    bytes += target.bytes;
    oldest = std::max(oldest, age);
    targets.push_back({{"node", node_name(target.target, view)},
                       {"hints", target.hints},
                       {"bytes", target.bytes},
                       {"oldest_seconds", age},
                       {"state", name(target.state)},
                       {"bytes_per_second", target.bytes_per_second},
                       {"last_error", target.last_error}});
  }
  return dump_json(Json{{"targets", std::move(targets)},
                        {"stored_total", report.stored_total},
                        {"delivered_total", report.delivered_total},
                        {"dropped_total", report.dropped_total},
                        {"totals",
                         {{"hints", hints},
                          {"bytes", bytes},
                          {"oldest_seconds", oldest},
                          {"paused", report.paused}}}});
}

}  // namespace ouro::api
