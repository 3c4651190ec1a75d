// What other nodes' anti-entropy asks of this node.
#pragma once

#include "kv/repair/repair_collaborators.hpp"
#include "runtime/message.hpp"

#include <cstdint>

namespace ouro::kv {

/// Is a message of this kind a request for answer_repair()?
bool is_repair_request(std::uint16_t kind);

Task<Message> answer_repair(RepairCollaborators with, Message request, Instant deadline);

}  // namespace ouro::kv
