// Creates a strong bucket on behalf of a request.
#pragma once

#include "api/http/route.hpp"

#include <cstdint>

namespace ouro::api {

/// Creates the bucket of the call's path, which must have no keys. Errors: those of
/// strong::Admin::create(), with connection_lost in place of timeout.
Task<Status> create_strong_bucket(const Call& call, cluster::BucketProperties properties,
                                  std::uint64_t basis = 0);

}  // namespace ouro::api
