// How is a body packed that is still being made?
#pragma once

#include "api/http/content_coding.hpp"
#include "runtime/http.hpp"

#include <memory>

namespace ouro::api {

/// Gives what `source` gives, packed. Each piece can be unpacked as soon as it is there: nothing of
/// an event waits in a buffer for the next one. `coding` is not identity. Pieces count as unsent.
std::shared_ptr<HttpBodySource> packed_stream(std::shared_ptr<HttpBodySource> source, Coding coding,
                                              Unsent unsent);

}  // namespace ouro::api
