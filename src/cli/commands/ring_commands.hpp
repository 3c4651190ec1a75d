// `ouro ring show`, `ouro ring locate` and `ouro ring what-if`.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>

namespace ouro::cli {

/// The JSON of /v1/ring as a table of the nodes and a picture of the arcs. Error corruption if it
/// is not what a node answers.
Result<std::string> ring_text(std::string_view json);

/// The JSON of /v1/ring/what-if about nodes that are down as a table.
Result<std::string> outage_text(std::string_view json);

/// The JSON of /v1/ring/locate as a few lines.
Result<std::string> locate_text(std::string_view json);

}  // namespace ouro::cli
