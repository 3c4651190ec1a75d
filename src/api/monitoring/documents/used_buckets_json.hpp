// GET /v1/used-buckets: one node's page of bucket names, and the cluster's page made of them.
//
// Pure. Every node reports its first names after the cursor, in the order of kv::bucket_order().
// The cluster's page ends where the first node ran out of room, so pages neither overlap nor skip.
#pragma once

#include "api/monitoring/documents/document.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// The most names that one node reports at a time.
constexpr std::size_t used_buckets_page_size = 1000;

/// A node's document. `names`: its first names after the cursor, one more than a page if it has
/// that many.
std::string used_buckets_json(const std::vector<std::string>& names);

/// The response: "buckets", "more", "cursor" if there are more, and "partial" if a node's names may
/// be missing.
std::string used_buckets_page(WallTime as_of, std::vector<NodeDocument> nodes,
                              std::string_view cursor);

}  // namespace ouro::api
