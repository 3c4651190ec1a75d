#include "api/monitoring/events/events_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "api/monitoring/vitals/history.hpp"

#include <array>

namespace ouro::api {
namespace {

/// These change every second: samples have the numbers, and texts say for how long something is so.
constexpr std::array restless{
    "as_of",          "uptime",   "ops",         "latency_us",     "loop_lag_us",
    "disk",           "memory",   "bytes",       "oldest_seconds", "remaining_seconds",
    "text",           "sentence", "lag_seconds", "round_trip_ms",  "bytes_per_second",
    "remaining_bytes"};

/// The document without what changes all the time.
void calm(Json& value) {
  if (value.is_object())
    for (const char* member : restless) value.erase(member);
  if (value.is_structured())
    for (Json& part : value) calm(part);
}

// RFC 7396: null removes, so a member that becomes null is sent as removed.
Json difference(const Json& before, const Json& after) {
  Json patch = Json::object();
  for (const auto& [name, value] : before.items())
    if (!after.contains(name)) patch[name] = nullptr;
  for (const auto& [name, value] : after.items()) {
    const auto old = before.find(name);
    if (old != before.end() && *old == value) continue;
    const bool deeper = old != before.end() && old->is_object() && value.is_object();
    patch[name] = deeper ? difference(*old, value) : value;
  }
  return patch;
}

}  // namespace

std::string overview_patch(const std::string& before, const std::string& after, bool with_numbers) {
  const Json old = Json::parse(before, nullptr, false), now = Json::parse(after, nullptr, false);
  if (!with_numbers) {
    Json calm_old = old, calm_now = now;
    calm(calm_old);
    calm(calm_now);
    if (calm_old == calm_now) return {};
  }
  const Json patch = difference(old, now);
  return patch.empty() ? std::string() : dump_json(patch);
}

std::string sample_json(WallTime at, const std::vector<NodeDocument>& vitals) {
  Json nodes = Json::object();
  for (const NodeDocument& told : vitals) {
    const Json own = Json::parse(told.text, nullptr, false);
    if (own.is_object() && own.contains("row")) nodes[told.node] = own["row"];
  }
  return dump_json(Json{{"t", at / 1'000'000}, {"nodes", std::move(nodes)}});
}

std::string fact_json(const Fact& fact) {
  return dump_json(Json{
      {"at", rfc3339(fact.at)}, {"kind", fact.kind}, {"node", fact.node}, {"text", fact.text}});
}

std::string snapshot_json(const std::string& overview) {
  Json document = Json::parse(overview, nullptr, false);
  document["columns"] = series_names;
  return dump_json(document);
}

}  // namespace ouro::api
