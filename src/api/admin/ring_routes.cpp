// The ring and the place of a key on it, from what this node knows.
#include "api/http/json.hpp"
#include "api/http/routes.hpp"

namespace ouro::api {

HttpResponse get_ring(const Call& call) {
  const Services& with = call.services;
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  return json_response(
      call.asked,
      ring_json(*with.metadata.view(), *with.administration.state(), reachable, with.clock.wall(),
                call.request.head.peer != nullptr && call.request.head.peer->tls));
}

HttpResponse get_place(const Call& call) {
  return json_response(call.asked, locate_json(*call.services.metadata.view(), call.name,
                                               call.services.clock.wall()));
}

}  // namespace ouro::api
