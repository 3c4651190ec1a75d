// What is a route made of?
//
// To add one: declare its function in routes.hpp, write it in a file of its subject, and give it a
// line in route_table.cpp and in api/openapi.yaml.
#pragma once

#include "api/http/caller.hpp"
#include "api/http/permission.hpp"
#include "api/http/respond.hpp"
#include "api/http/services.hpp"
#include "api/http/unsent.hpp"
#include "kv/request.hpp"
#include "runtime/http.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api {

using Query = std::vector<std::pair<std::string, std::string>>;

/// One request on its way through its route. What the references name lives until the route has
/// answered; the source of a streamed body lives on and takes what it needs along.
struct Call {
  const Services& services;
  HttpRequest& request;
  kv::KeyName name;  ///< Of the path: decoded, and within the bounds of kv/request.hpp.
  Query query;       ///< Decoded; only names that the route has.
  Asked asked;
  const LoopSemaphore& unpacking;  ///< What packed bodies may become.
  const Unsent& unsent;            ///< Counts the bodies of answers that may be large.
  Caller caller;
  std::string body_sha256{};  ///< Of the body, if the client sent one and it was verified.
};

/// The value of a query parameter; null if it is absent.
inline const std::string* query_value(const Query& query, std::string_view name) {
  for (const auto& [parameter, value] : query)
    if (parameter == name) return &value;
  return nullptr;
}
inline const std::string* query_value(const Call& call, std::string_view name) {
  return query_value(call.query, name);
}

/// What a route does: with waiting, at once, or at once if it can.
struct Action {
  using Waiting = Task<HttpResponse> (*)(Call);
  using AtOnce = HttpResponse (*)(const Call&);
  /// The continuation takes along what it needs of the call.
  using Eager = Continuation (*)(Call&, HttpResponse&);

  constexpr Action(Waiting function) : waiting(function) {}
  constexpr Action(AtOnce function) : at_once(function) {}
  constexpr Action(Eager function) : eager(function) {}

  /// May move from `call`.
  Continuation start(Call& call, HttpResponse& response) const;
  /// start(), and waits for it.
  Task<HttpResponse> run(Call call) const;

  Waiting waiting = nullptr;
  AtOnce at_once = nullptr;
  Eager eager = nullptr;
};

/// What a route's requests count as. Admission control applies from `key` on.
enum class RouteTraffic : std::uint8_t { administration, coordination, watch, key, many_keys };

constexpr RouteTraffic traffic_of(std::string_view path) {
  if (path == "/v1/kv/{bucket}/{key}") return RouteTraffic::key;
  if (path == "/v1/kv/{bucket}" || path == "/v1/batch" || path.starts_with("/v1/txn/") ||
      path.starts_with("/v1/query/") || path.starts_with("/v1/update/"))
    return RouteTraffic::many_keys;
  if (path.starts_with("/v1/watch/")) return RouteTraffic::watch;
  const bool coordinates = path.starts_with("/v1/leases/") || path.starts_with("/v1/locks/");
  return coordinates ? RouteTraffic::coordination : RouteTraffic::administration;
}

struct Route {
  HttpMethod method;  ///< GET answers HEAD too.
  /// May end in "{bucket}" or "{bucket}/{key}". A key is all that follows, with its slashes.
  /// Or in "{bucket}/" and a fixed word.
  /// Or in "{name}", "{bucket}/{name}" or "{id}": one segment, which is Call::name.key.
  std::string_view path;
  Permission permission;
  Action action;
  /// Of the query, separated by spaces; others are refused. "*": any, the page reads them.
  std::string_view parameters{};
  std::uint64_t body_max = 0;  ///< 0: a request has no body.
  /// The restricted headers (header_policy.hpp) that it takes, separated by spaces; others are
  /// refused.
  std::string_view headers{};
  /// Unless empty, the route exists only for targets that have this query parameter.
  std::string_view selector{};
  RouteTraffic traffic = traffic_of(path);
  Protocol protocol = Protocol::native;
  std::string_view bucket{};  ///< That of the requests, if the path names none.
};

/// All routes of a node.
std::span<const Route> routes();

}  // namespace ouro::api
