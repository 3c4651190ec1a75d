// A random history of one arc on four nodes, with streams, clients and faults.
#pragma once

#include "stream_rules.hpp"

namespace ouro::replication_model::streams {

/// Takes random steps, then lets repair finish without faults. Reports violations to `story`.
void walk(Flaw flaw, Random& random, regions::Story& story);

}  // namespace ouro::replication_model::streams
