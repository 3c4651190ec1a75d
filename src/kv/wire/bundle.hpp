// Several messages to one node as one.
//
// Each costs a frame, a task and an answer of its own otherwise. Pure.
#pragma once

#include "base/result.hpp"
#include "runtime/message.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::kv {

enum class BundleKind : std::uint16_t {
  together = 8,  ///< Requests of one kind, for different keys. Answered by as many answers.
  answers = 9,
  left_out = 10,  ///< In place of an answer: certainly nothing was done for the request.
  fetches = 11,   ///< Answered at once, by as many answers. From feature level 2.
};
constexpr std::size_t bundle_size_max = 1024;  ///< Messages.

/// Attachments are shared, not copied. At most bundle_size_max parts (checked).
Message bundle(BundleKind kind, const std::vector<Message>& parts);
Message left_out();
bool is_left_out(const Message& answer);
/// Error corruption: it is no such bundle.
Result<std::vector<Message>> unbundle(BundleKind kind, const Message& message);

}  // namespace ouro::kv
