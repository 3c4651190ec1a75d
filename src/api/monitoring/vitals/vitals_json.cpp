#include "api/monitoring/vitals/vitals_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/overview/replication_json.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace ouro::api {
namespace {

using kv::Operation;

// Rounds to keep rows short. Small values keep three decimals: CPU usage is a fraction of a core.
Json short_number(double value) {
  const double scale = value < 10 ? 1000 : 10;
  const double rounded = value < 1e6 ? std::round(value * scale) / scale : std::round(value);
  if (rounded == std::floor(rounded)) return static_cast<std::int64_t>(rounded);
  return rounded;
}

Json latency_entry(const Speed& speed) {
  return {{"p50", short_number(speed.p50_us)},
          {"p99", short_number(speed.p99_us)},
          {"p999", short_number(speed.p999_us)}};
}

Json hints_entry(const Vitals& vitals) {
  const HintsOwed& hints = vitals.hints;
  Json targets = Json::object();
  for (const auto& [name, target] : hints.targets)
    targets[name] = {{"count", target.count},
                     {"bytes", target.bytes},
                     {"remaining_seconds", target.remaining_seconds}};
  return {{"count", hints.count},
          {"bytes", hints.bytes},
          {"oldest_seconds", hints.oldest_seconds},
          {"paused", hints.paused},
          {"dropped", vitals.hints_dropped},
          {"targets", std::move(targets)}};
}

Json faults_entry(const Vitals& vitals) {
  Json faults = Json::array();
  for (const NodeFault& fault : vitals.faults)
    faults.push_back({{"code", fault.code},
                      {"text", fault.text},
                      {"fix", fault.fix},
                      {"blocks_serving", fault.blocks_serving},
                      {"transient", fault.transient},
                      {"advisory", fault.advisory},
                      {"about", fault.about}});
  return faults;
}

Json relayed_entry(const Vitals& vitals) {
  Json peers = Json::array();
  for (const RelayedPeer& peer : vitals.relayed)
    peers.push_back({{"node", peer.node}, {"via", peer.via}});
  return peers;
}

void add_region_vitals(Json& document, const Vitals& vitals) {
  if (vitals.region_links.empty()) return;
  for (const RegionLink& link : vitals.region_links) {
    Json entry{{"region", link.region},
               {"reachable", link.reachable},
               {"bytes", link.bytes_received},
               {"bytes_per_second", link.received_per_second}};
    if (link.lag)
      entry["lag_seconds"] = short_number(std::chrono::duration<double>(*link.lag).count());
    if (link.round_trip > Duration(0))
      entry["round_trip_ms"] =
          short_number(std::chrono::duration<double, std::milli>(link.round_trip).count());
    document["region_links"].push_back(std::move(entry));
  }
  document["region_backlog"] = {{"expired_values", vitals.region_backlog.expired_values},
                                {"idempotency_records", vitals.region_backlog.idempotency_records},
                                {"bytes", vitals.region_backlog.bytes}};
}

Json limits_entry(const Resources& has) {
  return {{"open_files", has.open_files},
          {"open_files_max", has.open_files_max},
          {"open_files_reserved", has.open_files_reserved},
          {"rejects_for_files", has.rejected_for_files.recent ? 1 : 0},
          {"rejects_for_connections", has.rejected_for_connections.recent ? 1 : 0}};
}

bool is_wanted(const std::string& list, std::string_view name) {
  const std::string padded = "," + list + ",";
  return list.empty() || padded.find("," + std::string(name) + ",") != padded.npos;
}

Json history_columns(const History& history, std::uint64_t step, const std::string& series) {
  const auto& entries = step >= History::coarse_step ? history.coarse() : history.fine();
  Json times = Json::array();
  for (const History::Entry& entry : entries) times.push_back(entry.second);
  Json columns = Json::object();
  for (std::size_t i = 0; i < series_names.size(); ++i) {
    if (!is_wanted(series, series_names[i])) continue;
    Json column = Json::array();
    for (const History::Entry& entry : entries)
      column.push_back(short_number(entry.row[static_cast<Series>(i)]));
    columns[std::string(series_names[i])] = std::move(column);
  }
  return {{"step", step >= History::coarse_step ? History::coarse_step : 1},
          {"t", std::move(times)},
          {"series", std::move(columns)}};
}

Json entry_rows(const std::deque<History::Entry>& entries) {
  Json rows = Json::array();
  for (const History::Entry& entry : entries) {
    Json row = Json::array({entry.second});
    for (const double value : entry.row.values()) row.push_back(short_number(value));
    rows.push_back(std::move(row));
  }
  return rows;
}

// Later releases may append series to a row.
bool parse_entry_rows(const Json& rows, std::deque<History::Entry>& entries) {
  if (!rows.is_array() || rows.size() > History::coarse_size) return false;
  for (const Json& row : rows) {
    if (!row.is_array() || row.size() <= series_names.size() || !row[0].is_number_unsigned())
      return false;
    History::Entry& entry = entries.emplace_back();
    entry.second = row[0].get<std::uint64_t>();
    for (std::size_t i = 0; i < series_names.size(); ++i) {
      if (!row[i + 1].is_number()) return false;
      entry.row[static_cast<Series>(i)] = row[i + 1].get<double>();
    }
  }
  return true;
}

template <class Value>
Value member_of(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !(found->is_number() || found->is_boolean())) return Value{};
  return found->get<Value>();
}

}  // namespace

std::string vitals_json(const Vitals& vitals, const std::string& trust,
                        const MemberFindings& findings) {
  const auto per_second = [&](Operation operation) {
    return short_number(vitals.speed[operation].per_second);
  };
  const Resources& has = vitals.resources;
  Json row = Json::array();
  for (const double value : vitals.row.values()) row.push_back(short_number(value));
  Json document{{"version", vitals.version},
                {"uptime", (vitals.now - std::min(vitals.now, has.started)) / 1'000'000},
                {"ops",
                 {{"get", per_second(Operation::get)},
                  {"put", per_second(Operation::put)},
                  {"delete", per_second(Operation::remove)},
                  {"scan", per_second(Operation::scan)},
                  {"failed", short_number(vitals.row[Series::failures])}}},
                {"latency_us",
                 {{"get", latency_entry(vitals.speed[Operation::get])},
                  {"put", latency_entry(vitals.speed[Operation::put])}}},
                {"disk",
                 {{"used", has.disk_total - std::min(has.disk_total, has.disk_free)},
                  {"free", has.disk_free},
                  {"total", has.disk_total}}},
                {"memory", {{"resident", has.resident}, {"budget", vitals.memory_budget}}},
                {"limits", limits_entry(has)},
                {"hints", hints_entry(vitals)},
                {"transfers", {{"arcs", vitals.transfers}, {"bytes", vitals.transferred}}},
                {"read_repairs", vitals.read_repairs},
                {"replicas", findings_json(findings)},
                {"storage_problem", vitals.storage_problem},
                {"faults", faults_entry(vitals)},
                {"relayed", relayed_entry(vitals)},
                {"trust", Json::parse(trust, nullptr, false)},
                {"storage_remedy", vitals.storage.writes.remedy},
                {"loop_lag_us", short_number(vitals.loop_lag_us)},
                {"row", std::move(row)}};
  add_region_vitals(document, vitals);
  if (is_fully_encrypted(vitals.storage.encryption)) document["encrypted"] = true;
  if (!vitals.stalled_shards.empty()) document["stalled_shards"] = vitals.stalled_shards;
  return dump_json(document);
}

std::string history_json(const History& history, std::uint64_t step, const std::string& series,
                         const std::vector<NamedHistory>& copies) {
  Json document = history_columns(history, step, series);
  for (const NamedHistory& copy : copies) {
    Json entry = history_columns(*copy.history, step, series);
    entry["node"] = copy.node;
    document["copies"].push_back(std::move(entry));
  }
  return dump_json(document);
}

std::string history_rows_json(const HistoryRows& rows) {
  return dump_json(Json{{"fine", entry_rows(rows.fine)}, {"coarse", entry_rows(rows.coarse)}});
}

std::optional<HistoryRows> parse_history_rows(const std::string& document) {
  const Json parsed = Json::parse(document, nullptr, false);
  HistoryRows rows;
  if (!parsed.contains("fine") || !parse_entry_rows(parsed["fine"], rows.fine) ||
      !parsed.contains("coarse") || !parse_entry_rows(parsed["coarse"], rows.coarse))
    return std::nullopt;
  return rows;
}

HintsOwed parse_hints(const std::string& document) {
  HintsOwed owed;
  const Json hints = Json::parse(document, nullptr, false);
  if (!hints.is_object()) return owed;
  if (const auto totals = hints.find("totals"); totals != hints.end() && totals->is_object()) {
    owed.count = member_of<std::uint64_t>(*totals, "hints");
    owed.bytes = member_of<std::uint64_t>(*totals, "bytes");
    owed.oldest_seconds = member_of<double>(*totals, "oldest_seconds");
    owed.paused = member_of<bool>(*totals, "paused");
  }
  const auto targets = hints.find("targets");
  if (targets == hints.end() || !targets->is_array()) return owed;
  for (const Json& target : *targets) {
    if (!target.is_object() || !target.contains("node") || !target["node"].is_string()) continue;
    owed.targets[target["node"].get<std::string>()] = {member_of<std::uint64_t>(target, "hints"),
                                                       member_of<std::uint64_t>(target, "bytes"),
                                                       member_of<double>(target, "oldest_seconds")};
  }
  return owed;
}

}  // namespace ouro::api
