// What do lines of a node's log look like from outside?
//
// Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "runtime/log_tail.hpp"

#include <string>

namespace ouro::api {

/// The document "log": {"lines":[{"number","at","level","text"}]}, the oldest first. Parameters:
/// `level`, the least that is wanted; `lines`, how many, 200 if that is not said.
std::string log_json(const LogTail& log, const DocumentRequest& request);

}  // namespace ouro::api
