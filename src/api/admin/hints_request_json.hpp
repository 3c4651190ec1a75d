// What does an operator ask about hints with a JSON body?
//
// Pure. Members that are unknown are refused.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/view.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::api {

struct HintsRequest {
  std::optional<NodeId> target;  ///< Nothing: all.
  std::uint64_t timeout_ms = 30'000;
  std::optional<cluster::RegionId> region;  ///< In place of `target`, for a sync.
  bool quorum = false;                      ///< For a sync: see kv::SyncMode.
};

/// {"target":"n3","timeout_ms":30000}, both of which may be left out; so may the body.
/// "region" may replace "target". Problems: bad_body (400), unknown_node and unknown_region (404).
Checked<HintsRequest> parse_hints_request(std::string_view body, const cluster::View& view);

}  // namespace ouro::api
