// A shard's side of the streams of tables.
#pragma once

#include "strong/leader/term_context.hpp"

namespace ouro::strong {

/// Responds with the lineage and the records as of a moment during the call.
void serve_stream(TermContext& term, CallHandle call, const StreamCall& request);

}  // namespace ouro::strong
