// How do the properties of buckets look as JSON, and what does a client want them to be?
//
// Pure.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/state.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// {"epoch","defaults":{…},"buckets":[{"name",…}]}: all that were configured.
std::string buckets_json(const cluster::State& state);

/// {"name","configured",…}: of a bucket that never was, the defaults, by which it works.
std::string bucket_json(const cluster::State& state, std::string_view name);

/// The properties that a PUT wants: what it leaves out is as in the defaults. Problems: bad_body,
/// unknown_region; whether the combination is possible the cluster decides.
Checked<cluster::BucketProperties> parse_properties(std::string_view body,
                                                    const cluster::State& state,
                                                    std::string_view name);

/// Of {"defaults":{…}}.
Checked<cluster::BucketProperties> parse_defaults(std::string_view body,
                                                  const cluster::State& state);

}  // namespace ouro::api
