#include "runtime/peers.hpp"

#include "runtime/reply.hpp"

#include <utility>

namespace ouro {

Task<Message> PeerHandler::answer_stranger(const std::string& /*key*/, Message request,
                                           Instant deadline) {
  return answer(NodeId{0}, std::move(request), deadline);
}

Task<Result<Message>> Peers::call(NodeId peer, PeerLane lane, Message request, Instant deadline) {
  return await_reply<Result<Message>>([this, peer, lane, request = std::move(request),
                                       deadline](Reply<Result<Message>> reply) mutable {
    send(peer, lane, std::move(request), deadline, std::move(reply));
  });
}

}  // namespace ouro
