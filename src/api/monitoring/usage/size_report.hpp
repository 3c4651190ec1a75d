// The sizes of many buckets: what one node reports, and the cluster's sizes made of all reports.
// Pure.
#pragma once

#include "api/http/node_fault.hpp"
#include "api/monitoring/documents/document.hpp"
#include "cluster/state/quotas.hpp"
#include "cluster/state/view.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::api {

/// The name of the node document. It covers the buckets with a quota, or all with the parameter
/// "all".
inline constexpr const char* size_report_document = "bucket-sizes";
constexpr std::size_t reported_buckets_max = 10'000;

/// One node's part of a bucket.
struct BucketPart {
  std::string bucket;
  std::uint64_t generation = 0;
  double bytes = 0;
  double share = 0;  ///< As kv::BucketSize::share; 0 if it has not been measured yet.
  double keys = 0;
};

/// Of too many parts, it keeps those that are nearest to their quota, and then the largest.
std::string size_report_json(std::vector<BucketPart> parts, const cluster::View& view);

/// While the reports do not cover a whole bucket, its size does not fall below that in `before`.
cluster::StoredSizes sum_size_reports(const std::vector<NodeDocument>& nodes,
                                      const cluster::View& view,
                                      const cluster::StoredSizes& before);

/// Of all buckets together, with each key counted once.
struct TotalSize {
  double keys = 0;
  double bytes = 0;
  bool partial = false;  ///< A node did not report, or a part of a bucket has not been measured.
};
TotalSize total_size(const std::vector<NodeDocument>& nodes, const cluster::View& view);

struct QuotaUse {
  std::string bucket;
  std::uint64_t bytes = 0;
  std::uint64_t quota = 0;

  double fraction() const { return static_cast<double>(bytes) / static_cast<double>(quota); }
};
/// The `count` buckets that are nearest to their quota, or furthest beyond it, first.
std::vector<QuotaUse> fullest_buckets(const cluster::StoredSizes& sizes, const cluster::View& view,
                                      std::size_t count);

/// For `ouro doctor`: the first buckets that have reached their quota, or will soon.
std::vector<NodeFault> quota_faults(const cluster::StoredSizes& sizes, const cluster::View& view);

}  // namespace ouro::api
