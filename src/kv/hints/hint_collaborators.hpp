// The per-loop dependencies of code that stores or reads hints.
#pragma once

#include "kv/hints/hint_desk.hpp"
#include "kv/replica/part.hpp"

namespace ouro::kv {

/// All members are borrowed and outlive their users.
struct HintCollaborators : Collaborators {
  HintDesk& hints;
};

}  // namespace ouro::kv
