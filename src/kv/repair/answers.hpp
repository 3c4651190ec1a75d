// What other nodes' anti-entropy asks of this node.
#pragma once

#include "kv/repair/door.hpp"
#include "kv/repair/repair_collaborators.hpp"

namespace ouro::kv {

Task<Result<Compared>> answer_compare(RepairCollaborators with, CompareOrder order);
Task<Result<Agreement>> answer_agree(RepairCollaborators with, AgreeOrder order, Instant deadline);
Task<Result<OldNames>> answer_old_names(RepairCollaborators with, OldNamesOrder order,
                                        Instant deadline);
Task<Status> answer_control(RepairCollaborators with, RepairControl control);

}  // namespace ouro::kv
