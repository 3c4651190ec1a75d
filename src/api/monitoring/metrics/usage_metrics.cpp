#include "api/monitoring/metrics/metrics_parts.hpp"
#include "api/monitoring/usage/size_report.hpp"
#include "api/usage/node_usage.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

void write_usage_counters(Exposition& out, const std::string& kind, UsageCounts series) {
  using Counts = Usage<std::uint64_t>;
  series.try_emplace(other_accounts);
  const auto family = [&](const char* suffix, const char* help, std::uint64_t Counts::*member) {
    out.counter("ouro_" + kind + suffix, help + (", for the busiest " + kind + "s."));
    for (const auto& [name, counts] : series) out.sample(number(counts.*member), {{kind, name}});
  };
  family("_requests", "Requests", &Counts::requests);
  family("_errors", "Responses with a status from 400, except 404 and 412", &Counts::errors);
  family("_received_bytes", "Uncompressed request bodies", &Counts::received);
  family("_sent_bytes", "Uncompressed response bodies", &Counts::sent);
  family("_delayed_requests", "Requests that waited for their fair share", &Counts::delayed);
}

void write_stored_sizes(Exposition& out, const NodeUsage::Sizes& sizes, const cluster::View& view) {
  const std::vector<QuotaUse> fullest =
      fullest_buckets(*sizes.with_quota, view, UsageTable::series_max);
  std::map<std::string, std::uint64_t> shown{{other_accounts, 0}};
  for (const QuotaUse& use : fullest) shown[use.bucket] = use.bytes;
  cluster::StoredSizes all = *sizes.with_quota;
  all.insert(sizes.all->begin(), sizes.all->end());
  std::vector<std::pair<std::uint64_t, std::string>> largest;
  for (const auto& [name, size] : all)
    if (!shown.contains(name) && size.generation == view.bucket(name).generation)
      largest.emplace_back(size.bytes, name);
  std::ranges::sort(largest, std::greater<>());
  for (std::size_t i = 0; i < largest.size(); ++i)
    shown[i < UsageTable::series_max ? largest[i].second : other_accounts] += largest[i].first;
  out.gauge("ouro_bucket_stored_bytes",
            "Keys and values in the whole cluster, for the largest and the fullest buckets.");
  for (const auto& [name, bytes] : shown) out.sample(number(bytes), {{"bucket", name}});
  out.gauge("ouro_bucket_quota_bytes", "The quotas of the fullest buckets; 0 for the others.");
  out.sample(0, {{"bucket", other_accounts}});
  for (const QuotaUse& use : fullest) out.sample(number(use.quota), {{"bucket", use.bucket}});
}

}  // namespace

void write_usage(Exposition& out, const Instruments& instruments) {
  if (instruments.usage == nullptr) return;
  ByAccount<UsageCounts> series = instruments.usage->series();
  write_usage_counters(out, "bucket", std::move(series.buckets));
  write_usage_counters(out, "user", std::move(series.users));
  instruments.usage->sizes_wanted = true;
  write_stored_sizes(out, instruments.usage->sizes(), *instruments.metadata.view());
}

}  // namespace ouro::api
