// What access control does around a route: the audit of changes, and the end of access.
#pragma once

#include "api/http/route.hpp"

namespace ouro::api {

using RouteRunner = Task<HttpResponse> (*)(const Route&, Call);

/// False for open routes and single keys, whose requests are short, and without access control.
bool needs_supervision(const Caller& caller);

/// Runs the caller's route. Audits it if it is an administrative change or part of a backup.
/// Withholds the result of a read if the caller lost access meanwhile, and guards a stream.
Task<HttpResponse> run_supervised(RouteRunner run, Call call);

}  // namespace ouro::api
