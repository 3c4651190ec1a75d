// A model of one node's dot journal (src/kv/replica/dot_journal.hpp), searched exhaustively.
#pragma once

namespace ouro::replication_model {

/// Prints one line for the correct rules and for each weakened one. Returns whether only the
/// weakened rules have a violation.
bool check_dot_journal();

}  // namespace ouro::replication_model
