// How are bodies packed and unpacked on their way?
//
// In steps, so that a big body does not keep the event loop from other connections. What is
// unpacked is bounded in size, whatever a few bytes claim to be.
#pragma once

#include "api/http/problem.hpp"
#include "api/http/unsent.hpp"
#include "base/shared_bytes.hpp"
#include "runtime/http.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include "runtime/semaphore.hpp"

namespace ouro::api {

enum class Coding : std::uint8_t { identity, gzip, zstd };

/// "gzip", "x-gzip", "zstd", "identity" or nothing at all; no value for others, also for several.
std::optional<Coding> coding_named(std::string_view content_encoding);

/// What a client that sent `accept_encoding` likes best; identity without one.
Coding preferred_coding(std::string_view accept_encoding);

/// `hold`, if given, grows with the output. Problems: bad_encoding (400), value_too_large (413)
/// beyond `size_max` bytes, overloaded (503) if `hold` cannot grow.
Task<Checked<SharedBytes>> unpack(Coding coding, SharedBytes packed, std::size_t size_max,
                                  LoopSemaphore::Permit* hold = nullptr);

/// Whether the body is text of some size, or a stream of it.
bool packing_pays(const HttpResponse& response);
/// Packs the body, where that pays, once `rest` has completed the response. What comes out counts
/// as unsent.
Continuation pack(Continuation rest, HttpResponse& response, Coding coding, Unsent unsent);

}  // namespace ouro::api
