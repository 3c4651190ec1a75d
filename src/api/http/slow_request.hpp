// Builds the record of a request that RequestRecorder::wants().
#pragma once

#include "api/http/route.hpp"
#include "api/usage/request_profile.hpp"
#include "kv/flow/slow_requests.hpp"

namespace ouro::api {

/// Call it before Meter::close(), which forgets the user and the profile.
kv::SlowRequest describe_request(const HttpHead& head, const Route& route,
                                 const HttpResponse& response);

/// Replaces the operation, its outcome, the counts and the stages.
void set_measurements(kv::SlowRequest& request, const RequestProfile& profile);

/// Offers a request that has just ended after `time` to /v1/slow and the log.
void report_slow(const Services& services, kv::SlowRequest request, Duration time);

}  // namespace ouro::api
