// Lists the requests that a bucket remembers, so that its successor can reject their retries.
#pragma once

#include "api/http/route.hpp"
#include "cluster/state/state.hpp"

#include <string>

namespace ouro::api {

/// The parts can be listed in parallel. They are the shards of a strong bucket, and otherwise
/// ranges of the ring and the nodes' archives.
unsigned request_parts(const cluster::State& state, const std::string& bucket);

/// Adds a page of the requests of the call's bucket to the list of `fence`, and sets its flags.
/// Returns the binary cursor of the next page, which is empty after the last.
Task<Checked<std::string>> fence_requests(const Call& call, unsigned part, std::string cursor,
                                          cluster::RetryFence& fence);

}  // namespace ouro::api
