// GET /v1/buckets/{bucket}/size: one node's part of a bucket, and the estimate made of all parts.
// Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "kv/storage/bucket_size.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// The name of the node document. Its parameter is "bucket".
inline constexpr const char* bucket_size_document = "bucket-size";

std::string bucket_part_json(const kv::BucketSize& part, bool has_hints = false);

/// The response. Dividing the sum of the parts by the sum of their shares counts each key once,
/// whatever the number of replicas and of nodes that responded.
std::string bucket_size_json(std::string_view bucket, const std::vector<NodeDocument>& nodes);

}  // namespace ouro::api
