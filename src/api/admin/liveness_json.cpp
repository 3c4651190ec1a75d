#include "api/admin/liveness_json.hpp"

#include "api/http/text.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

std::string wall_of(const ClusterLook& look, Instant at) {
  const auto ago = std::chrono::duration_cast<std::chrono::microseconds>(look.now - at).count();
  return rfc3339(look.wall - static_cast<WallTime>(ago));
}

}  // namespace

std::string_view liveness_word(cluster::swim::State state) {
  switch (state) {
    case cluster::swim::State::alive:
      return "alive";
    case cluster::swim::State::suspect:
      return "suspect";
    case cluster::swim::State::dead:
      break;
  }
  return "dead";
}

Json liveness_entry(const ClusterLook& look, NodeId node) {
  if (node == look.self)
    return {{"state", "alive"},
            {"degraded", look.liveness->local_health > 0},
            {"since", nullptr},
            {"round_trip_us", nullptr},
            {"epoch", look.state->epoch}};
  const cluster::MemberLiveness* const seen = look.liveness->find(node);
  if (seen == nullptr) return nullptr;
  Json round_trip;
  if (seen->round_trip_median.count() > 0)
    round_trip =
        std::chrono::duration_cast<std::chrono::microseconds>(seen->round_trip_median).count();
  return {{"state", liveness_word(seen->state)},
          {"degraded", seen->degraded()},
          {"since", wall_of(look, seen->since)},
          {"round_trip_us", std::move(round_trip)},
          {"epoch", seen->epoch}};
}

std::string liveness_json(const ClusterLook& look) {
  Json members = Json::array();
  for (const auto& [id, member] : look.state->members) {
    if (id == look.self) continue;
    Json entry{{"node", member.name}};
    const Json seen = liveness_entry(look, id);
    if (seen.is_object()) entry.update(seen);
    members.push_back(std::move(entry));
  }
  return dump_json(Json{{"members", std::move(members)}});
}

std::string sightings_json(const ClusterLook& look, const cluster::Sightings& sightings,
                           std::string_view only) {
  Json members = Json::array();
  for (const auto& [id, past] : sightings.members()) {
    const cluster::Member* const member = cluster::member(*look.state, id);
    if (member == nullptr || (!only.empty() && member->name != only)) continue;
    Json seen = Json::array();
    for (const cluster::Sighting& sighting : past)
      seen.push_back({{"at", wall_of(look, sighting.at)},
                      {"state", liveness_word(sighting.state)},
                      {"degraded", sighting.degraded}});
    members.push_back({{"node", member->name}, {"seen", std::move(seen)}});
  }
  return dump_json(Json{{"members", std::move(members)}});
}

}  // namespace ouro::api
