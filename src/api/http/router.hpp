// Which route does a request take?
//
// Pure: looks at the method and the target only. A key is everything after its bucket, with its
// slashes, percent-decoded once.
#pragma once

#include "api/http/route.hpp"

#include <string_view>

namespace ouro::api {

/// A route with the parts of the name that its path had, still encoded: views of the target.
struct Match {
  const Route* route = nullptr;
  std::string_view bucket;
  std::string_view key;
};

/// Decodes nothing and allocates only for problems: no_such_route (404, lists the main routes),
/// method_not_allowed (405).
Checked<Match> find_route(HttpMethod method, std::string_view target);

/// The same for a request whose route is known already.
Match match_known(const Route& route, std::string_view target);

/// The same for who only wants to know; null if there is none.
const Route* route_of(HttpMethod method, std::string_view target);

/// The same, without a search if admission has found the route.
const Route* route_of(const HttpHead& head);

/// Sets what `asked` says of the protocol of the request's route.
void set_protocol(const HttpHead& head, Asked& asked);

/// HttpHandler::refuse(), in the format of the request's route.
HttpResponse refuse_request(HttpHandler& handler, const HttpHead& head, const Problem& problem);

/// What else the target says.
struct Named {
  kv::KeyName name;
  Query query;
};

/// Problems: bad_target, bad_bucket, key_missing, bad_parameter (400), key_too_long (414).
Checked<Named> read_target(const Match& match, std::string_view target);

// The checks of read_target(), for the operations of a batch.
std::optional<Problem> problem_with_bucket(const std::string& bucket);
std::optional<Problem> problem_with_key(const std::string& key);
/// `parameters` is as Route::parameters.
std::optional<Problem> problem_with_query(std::string_view parameters, const Query& query);

}  // namespace ouro::api
