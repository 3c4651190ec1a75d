#include "runtime/peers.hpp"

#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro {

Task<Message> PeerHandler::answer_stranger(const std::string& /*key*/, Message request,
                                           Instant deadline) {
  return answer(NodeId{0}, std::move(request), deadline);
}

}  // namespace ouro
