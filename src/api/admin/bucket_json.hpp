// How do the properties of buckets look as JSON, and what does a client want them to be?
//
// Pure.
#pragma once

#include "api/admin/property_edit.hpp"
#include "api/http/problem.hpp"
#include "cluster/state/state.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// {"epoch","defaults":{…},"buckets":[{"name",…}]}: all that were configured.
std::string buckets_json(const cluster::State& state);

/// {"name","configured",…}: of a bucket that never was, the defaults, by which it works.
std::string bucket_json(const cluster::State& state, std::string_view name);

/// The properties that a PUT or a PATCH wants. Those that it neither names nor keeps are as in the
/// defaults. Problems: bad_body, unknown_region; the cluster decides whether the combination is
/// valid.
Checked<Edited<cluster::BucketProperties>> parse_bucket_edit(std::string_view body,
                                                             const cluster::State& state,
                                                             std::string_view name,
                                                             EditMethod method);
/// The same for a PUT, without the warnings.
Checked<cluster::BucketProperties> parse_properties(std::string_view body,
                                                    const cluster::State& state,
                                                    std::string_view name);

/// The scope of the buckets that follow the defaults, if those are or will be in several regions.
std::optional<cluster::Scope> scope_of_followers(const cluster::State& state);

/// No scope suits everyone, so the request that first spreads an eventual bucket, or the defaults,
/// over several regions must name one. Problem: refused. A bucket that comes to follow the defaults
/// takes theirs. `request` is the JSON object of the properties, as the client sent it.
std::optional<Problem> settle_scope(std::string_view request, const cluster::State& state,
                                    const cluster::BucketProperties& present,
                                    cluster::BucketProperties& wanted);

/// Of {"defaults":{…}}. It needs a scope as in settle_scope().
Checked<cluster::BucketProperties> parse_defaults(std::string_view body,
                                                  const cluster::State& state);

}  // namespace ouro::api
