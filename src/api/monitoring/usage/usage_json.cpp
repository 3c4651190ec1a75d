#include "api/monitoring/usage/usage_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/usage/size_report.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <functional>
#include <optional>
#include <tuple>
#include <utility>

namespace ouro::api {
namespace {

constexpr std::array<std::pair<const char*, double Usage<double>::*>, 5> rate_fields{
    {{"requests_per_second", &Usage<double>::requests},
     {"errors_per_second", &Usage<double>::errors},
     {"received_bytes_per_second", &Usage<double>::received},
     {"sent_bytes_per_second", &Usage<double>::sent},
     {"delayed_per_second", &Usage<double>::delayed}}};

double rate_in(const Json& number) {
  return number.is_number() ? std::max(0.0, number.get<double>()) : 0;
}

Json rate_entry(const std::string& name, const Usage<double>& rate) {
  Json entry{{"name", name}};
  for (const auto& [field, member] : rate_fields) entry[field] = std::round(rate.*member * 10) / 10;
  return entry;
}

void add_rate_entries(UsageRates& rates, const Json& entries) {
  for (const Json& entry : entries) {
    if (!entry.is_object() || !entry.value("name", Json()).is_string()) continue;
    Usage<double>& rate = rates[entry.at("name").get<std::string>()];
    for (const auto& [field, member] : rate_fields)
      rate.*member += rate_in(entry.value(field, Json()));
  }
}

Json ranked_entries(UsageRates rates, const cluster::StoredSizes& sizes, std::size_t limit) {
  struct Row {
    std::string name;
    Usage<double> rate{};
    std::optional<std::uint64_t> bytes{};
  };
  for (const auto& [name, size] : sizes) rates.try_emplace(name);
  std::vector<Row> rows;
  for (const auto& [name, rate] : rates) {
    rows.push_back({name, rate});
    if (const auto size = sizes.find(name); size != sizes.end())
      rows.back().bytes = size->second.bytes;
  }
  std::ranges::stable_sort(rows, std::greater<>(), [](const Row& row) {
    return std::tuple(row.name != other_accounts, row.rate.work(), row.bytes.value_or(0));
  });
  if (rows.size() > limit) {
    Row rest{other_accounts};
    for (; rows.size() > limit; rows.pop_back()) {
      rest.rate.add(rows.back().rate);
      if (const auto bytes = rows.back().bytes) rest.bytes = rest.bytes.value_or(0) + *bytes;
    }
    rows.push_back(std::move(rest));
  }
  Json entries = Json::array();
  for (const Row& row : rows) {
    entries.push_back(rate_entry(row.name, row.rate));
    if (row.bytes) entries.back()["stored_bytes"] = *row.bytes;
  }
  return entries;
}

Json total_entry(const TotalSize& total) {
  return {{"bytes", std::llround(total.bytes)},
          {"partial", total.partial},
          {"keys", std::llround(total.keys)}};
}

}  // namespace

std::string traffic_rates_json(const ByAccount<UsageRates>& rates) {
  return dump_json(Json{{"buckets", ranked_entries(rates.buckets, {}, UsageTable::rates_max)},
                        {"users", ranked_entries(rates.users, {}, UsageTable::rates_max)}});
}

std::string usage_json(const std::vector<NodeDocument>& traffic,
                       const std::vector<NodeDocument>& size_reports, const cluster::View& view,
                       std::size_t limit) {
  ByAccount<UsageRates> rates;
  bool partial = false;
  for (const NodeDocument& node : traffic) {
    const Json document = Json::parse(node.text, nullptr, false);
    partial = partial || !document.is_object();
    if (!document.is_object()) continue;
    add_rate_entries(rates.buckets, document.value("buckets", Json()));
    add_rate_entries(rates.users, document.value("users", Json()));
  }
  Json buckets =
      ranked_entries(std::move(rates.buckets), sum_size_reports(size_reports, view, {}), limit);
  for (Json& entry : buckets) {
    const auto name = entry.at("name").get<std::string>();
    if (name != other_accounts && view.bucket(name).quota != 0)
      entry["quota"] = view.bucket(name).quota;
  }
  return dump_json(Json{{"buckets", std::move(buckets)},
                        {"users", ranked_entries(std::move(rates.users), {}, limit)},
                        {"stored", total_entry(total_size(size_reports, view))},
                        {"partial", partial}});
}

}  // namespace ouro::api
