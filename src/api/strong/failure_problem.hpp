// The problem that a failure of a strong bucket becomes. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "strong/request.hpp"

namespace ouro::api {

Problem problem_of(const strong::Failure& failure);

}  // namespace ouro::api
