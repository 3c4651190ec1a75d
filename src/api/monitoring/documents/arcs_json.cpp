#include "api/monitoring/documents/arcs_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/documents/hints_json.hpp"

#include <cmath>
#include <utility>

namespace ouro::api {
namespace {

double tenths(double value) { return std::round(value * 10) / 10; }

}  // namespace

std::string arcs_json(const kv::ArcFigures& figures, const cluster::View& view) {
  Json arcs = Json::array(), reads = arcs, writes = arcs, bytes = arcs, hints = arcs;
  for (const auto& [arc, replica] : figures.arcs) {
    arcs.push_back(arc);
    reads.push_back(tenths(replica.reads));
    writes.push_back(tenths(replica.writes));
    bytes.push_back(replica.bytes);
  }
  for (const auto& [target, waiting] : figures.hints) {
    Json places = Json::array(), counts = places;
    for (const auto& [arc, count] : waiting) {
      places.push_back(arc);
      counts.push_back(count);
    }
    hints.push_back({{"node", node_name(target, view)},
                     {"arcs", std::move(places)},
                     {"hints", std::move(counts)}});
  }
  if (!figures.measured) bytes = nullptr;
  return dump_json(Json{{"arcs", std::move(arcs)},
                        {"reads", std::move(reads)},
                        {"writes", std::move(writes)},
                        {"bytes", std::move(bytes)},
                        {"measuring", figures.measuring},
                        {"largest_arc_bucket", figures.largest_arc_bucket},
                        {"table_bytes", figures.table_bytes},
                        {"hints", std::move(hints)}});
}

}  // namespace ouro::api
