// What does a client get told when the cluster's metadata log did not do what it asked?
#pragma once

#include "api/http/problem.hpp"
#include "base/result.hpp"

namespace ouro::api {

/// The problem that a refusal or failure of the operator's interface is for its client. `changes`:
/// the request was to change something.
Problem problem_of(const Error& error, bool changes);

}  // namespace ouro::api
