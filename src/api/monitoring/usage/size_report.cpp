#include "api/monitoring/usage/size_report.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/overview/reported_fault.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace ouro::api {
namespace {

constexpr double quota_warning_fraction = 0.8;
constexpr std::size_t quota_faults_max = 10;
constexpr double whole_share = 0.9999;  // 1, apart from rounding

using BucketParts = std::map<std::string, BucketPart>;

std::optional<BucketParts> parse_size_report(const NodeDocument& node) {
  const Json report = Json::parse(node.text, nullptr, false);
  if (!node.error.empty() || !report.is_object() || !report.contains("parts")) return std::nullopt;
  BucketParts parts;
  for (const Json& part : report.at("parts")) {
    if (!part.is_array() || part.size() < 5 || !part[0].is_string() ||
        !part[1].is_number_unsigned() || !part[2].is_number_unsigned() || !part[3].is_number() ||
        !part[4].is_number())
      return std::nullopt;
    parts[part[0].get<std::string>()] = {{},
                                         part[1].get<std::uint64_t>(),
                                         part[2].get<double>(),
                                         part[3].get<double>(),
                                         part[4].get<double>()};
  }
  return parts;
}

std::map<NodeId, BucketParts> parse_size_reports(const std::vector<NodeDocument>& nodes,
                                                 const cluster::View& view) {
  std::map<NodeId, BucketParts> reports;
  for (const NodeDocument& node : nodes) {
    const cluster::Node* const member = view.node_named(node.node);
    std::optional<BucketParts> parts = parse_size_report(node);
    if (member != nullptr && parts) reports[member->id] = *std::move(parts);
  }
  return reports;
}

double served_share(const cluster::View& view, NodeId node, unsigned family) {
  double arcs = 0;
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
    if (std::ranges::count(view.replicas(arc, family).reads, node) > 0) ++arcs;
  return arcs / view.ring().arc_count();
}

/// A node lists only the buckets of which it has had keys. Its part of the others is empty.
void add_size_report(BucketParts& sums, NodeId node, const BucketParts& parts,
                     const cluster::View& view) {
  std::map<unsigned, double> shares;  // by family
  for (auto& [name, sum] : sums) {
    const cluster::BucketProperties& bucket = view.bucket(name);
    if (const auto part = parts.find(name); part != parts.end()) {
      if (part->second.generation != bucket.generation) continue;
      sum.bytes += part->second.bytes;
      sum.share += part->second.share;
      sum.keys += part->second.keys;
    } else if (bucket.shards == 0) {
      const auto [share, added] = shares.try_emplace(bucket.family());
      if (added) share->second = served_share(view, node, bucket.family());
      sum.share += share->second;
    }
  }
}

}  // namespace

std::string size_report_json(std::vector<BucketPart> parts, const cluster::View& view) {
  if (parts.size() > reported_buckets_max) {
    std::ranges::stable_sort(parts, std::greater<>(), [&view](const BucketPart& part) {
      const auto quota = static_cast<double>(view.bucket(part.bucket).quota);
      return std::pair(quota > 0 ? part.bytes / quota : 0, part.bytes);
    });
    parts.resize(reported_buckets_max);
  }
  Json rows = Json::array();
  for (const BucketPart& part : parts)
    rows.push_back(Json::array({part.bucket, part.generation, std::llround(part.bytes), part.share,
                                std::llround(part.keys)}));
  return dump_json(Json{{"parts", std::move(rows)}});
}

cluster::StoredSizes sum_size_reports(const std::vector<NodeDocument>& nodes,
                                      const cluster::View& view,
                                      const cluster::StoredSizes& before) {
  BucketParts sums;
  const std::map<NodeId, BucketParts> reports = parse_size_reports(nodes, view);
  for (const auto& [node, parts] : reports)
    for (const auto& [name, part] : parts)
      if (part.share > 0) sums.try_emplace(name);
  cluster::StoredSizes sizes;
  for (const auto& [name, size] : before) {
    if (size.bytes == 0 || size.generation != view.bucket(name).generation) continue;
    sizes[name] = size;
    sums.try_emplace(name);
  }
  for (const auto& [node, parts] : reports) add_size_report(sums, node, parts, view);
  // Dividing by the shares counts each key once. Gaps are not extrapolated, because a few large
  // keys would then close a bucket that has room.
  for (const auto& [name, sum] : sums) {
    const auto bytes =
        static_cast<std::uint64_t>(std::llround(sum.bytes / std::max(sum.share, 1.0)));
    cluster::StoredSize& size = sizes[name];
    size = {view.bucket(name).generation,
            sum.share < whole_share ? std::max(size.bytes, bytes) : bytes};
  }
  return sizes;
}

TotalSize total_size(const std::vector<NodeDocument>& nodes, const cluster::View& view) {
  TotalSize total;
  BucketParts sums;
  for (const auto& [name, bucket] : view.parts().strong)
    if (bucket.phase == cluster::StrongPhase::active) sums.try_emplace(name);
  const std::map<NodeId, BucketParts> reports = parse_size_reports(nodes, view);
  total.partial = reports.size() < nodes.size();
  for (const auto& [node, parts] : reports) {
    total.partial = total.partial || parts.size() >= reported_buckets_max;
    for (const auto& [name, part] : parts) sums.try_emplace(name);
  }
  for (const auto& [node, parts] : reports) add_size_report(sums, node, parts, view);
  for (const auto& [name, sum] : sums) {
    const double copies = std::max(sum.share, 1.0);
    total.bytes += sum.bytes / copies;
    total.keys += sum.keys / copies;
    total.partial = total.partial || sum.share < whole_share;
  }
  return total;
}

std::vector<QuotaUse> fullest_buckets(const cluster::StoredSizes& sizes, const cluster::View& view,
                                      std::size_t count) {
  std::vector<QuotaUse> uses;
  for (const auto& [name, size] : sizes) {
    const cluster::BucketProperties& bucket = view.bucket(name);
    if (bucket.quota != 0 && bucket.generation == size.generation)
      uses.push_back({name, size.bytes, bucket.quota});
  }
  std::ranges::stable_sort(uses, std::greater<>(), &QuotaUse::fraction);
  uses.resize(std::min(count, uses.size()));
  return uses;
}

// The texts leave out the size, so that those of all nodes become one piece of advice.
std::vector<NodeFault> quota_faults(const cluster::StoredSizes& sizes, const cluster::View& view) {
  std::vector<NodeFault> faults;
  for (const QuotaUse& use : fullest_buckets(sizes, view, quota_faults_max)) {
    if (use.fraction() < quota_warning_fraction) break;
    const bool full = use.bytes >= use.quota;
    faults.push_back(
        {.code = full ? "quota_exceeded" : "quota_near",
         .text = fmt::format(
             "{}bucket {} has used {} of its quota of {} bytes{}: delete keys, or raise the quota",
             about_another_node, use.bucket, full ? "all" : "over 80 %", use.quota,
             full ? ", and rejects writes that add data" : ""),
         .fix = shell_command(with_operands({"ouro", "bucket", "set"}, {use.bucket, "quota=SIZE"})),
         .advisory = true});
  }
  return faults;
}

}  // namespace ouro::api
