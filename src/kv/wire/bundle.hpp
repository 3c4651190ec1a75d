// Several messages to one node as one.
//
// Each costs a frame, a task and an answer of its own otherwise. Pure.
#pragma once

#include "base/result.hpp"
#include "runtime/message.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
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

/// Packs requests of one kind for one node. A single request is sent as itself.
class RequestPacker {
 public:
  /// `count` includes `first`; at most bundle_size_max (checked).
  RequestPacker(Message first, std::size_t count);
  void add(const Message& request);
  Message take() { return std::move(packed_); }

 private:
  Message packed_;
};

/// The replies to what a RequestPacker made of `count` requests. If a bundle was refused, all are
/// left_out(). Error corruption if it does not decode: the requests may have been carried out.
Result<std::vector<Message>> unpack_replies(Message reply, std::size_t count);

}  // namespace ouro::kv
