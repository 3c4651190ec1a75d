// Estimates what a request for data will need, without parsing it. Pure.
#pragma once

#include "kv/flow/admission_controller.hpp"
#include "runtime/http.hpp"

namespace ouro::api {

struct Route;

/// It leaves out what a read returns, which has a budget of its own.
kv::RequestCost estimate_cost(const HttpRequest& request, const Route& route);

/// request_timeout(), or that of an operation at either end of a batch if that is longer.
Duration estimate_timeout(const HttpRequest& request);

}  // namespace ouro::api
