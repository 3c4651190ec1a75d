// The ring and the place of a key on it, from what this node knows.
#include "api/admin/routing_json.hpp"
#include "api/http/json.hpp"
#include "api/http/routes.hpp"

namespace ouro::api {

HttpResponse get_ring(const Call& call) {
  const Services& with = call.services;
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  const auto view = with.metadata.view();
  HttpResponse response = json_response(
      call.asked, ring_json(*view, *with.administration.state(), reachable, with.clock.wall(),
                            call.request.head.peer != nullptr && call.request.head.peer->tls));
  // In headers, so that the document is the same for every node and caller.
  response.set("Ouro-Region", view->region_name(view->region_of(with.self)));
  if (call.caller.may(Verb::route)) response.set("Ouro-Routes", "allowed");
  return response;
}

HttpResponse get_place(const Call& call) {
  return json_response(call.asked, locate_json(*call.services.metadata.view(), call.name,
                                               call.services.clock.wall()));
}

HttpResponse get_routing_table(const Call& call) {
  return json_response(call.asked,
                       routing_table_json(*call.services.metadata.view(), call.name.bucket));
}

}  // namespace ouro::api
