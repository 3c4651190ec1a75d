// The part of POST /v1/ring/what-if that imagines a change of the topology.
#pragma once

#include "api/admin/cluster_request_json.hpp"
#include "api/http/route.hpp"

#include <memory>

namespace ouro::api {

/// For a question about joins, leaves or a lost region.
Task<HttpResponse> plan_what_if(Call call, std::shared_ptr<const cluster::State> present,
                                WhatIf question);

}  // namespace ouro::api
