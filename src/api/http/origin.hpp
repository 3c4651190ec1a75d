// Does a request come from where it may come from?
//
// A page that a browser shows can send requests to any address that its user reaches, this node
// too. It gives itself away by Origin and Sec-Fetch-Site; and where its own name was made to point
// here (DNS rebinding) by Host. Such requests neither read nor change anything.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/view.hpp"
#include "runtime/http.hpp"

#include <optional>
#include <span>
#include <string>

namespace ouro::api {

class CorsPolicy;

/// Problems: foreign_host (421) when Host is neither an address, nor localhost, nor the name of a
/// member's host, nor one of `names`, which may be "*" for any; foreign_origin (403) for a page of
/// another origin, unless `cors` allows it.
std::optional<Problem> problem_with_origin(const HttpHead& head, const cluster::View& view,
                                           std::span<const std::string> names,
                                           const CorsPolicy* cors = nullptr);

}  // namespace ouro::api
