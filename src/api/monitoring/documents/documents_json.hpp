// How do the documents of several loops, and of several nodes, become one?
//
// Pure: texts in, a text out.
#pragma once

#include "api/monitoring/documents/document.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// One object of what the event loops of a node, or several nodes, say of the same things. Numbers
/// add up, but of those called oldest…, newest…, epoch and the like the greatest counts; of truth
/// values one is enough; of texts the first that is not empty is kept. Objects merge member by
/// member; so do entries of lists that name the same target, peer, node, arc or name, and other
/// lists are joined. What is no JSON object is left out.
std::string sum_documents(const std::vector<std::string>& texts);

/// {"as_of","nodes":[{"node","as_of","stale":false, …}, {"node","stale":true,"error"}], …}. What a
/// node's document has under "totals" is summed up and stands beside "nodes".
std::string cluster_document(WallTime as_of, const std::vector<NodeDocument>& nodes);

}  // namespace ouro::api
