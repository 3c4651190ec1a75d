// Several messages to one node as one.
//
// Each costs a frame, a task and an answer of its own otherwise. Pure.
#pragma once

#include "base/result.hpp"
#include "kv/wire/message_view.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace ouro::kv {

constexpr std::size_t bundle_size_max = 1024;  ///< Messages.

/// Packs messages for one node. Attachments are shared, not copied.
class Packer {
 public:
  /// For exactly `count` messages; at most bundle_size_max (checked).
  Packer(BundleKind kind, std::size_t count);
  /// For requests, of which a single one is sent as itself.
  static Packer of_requests(BundleKind kind, std::size_t count) {
    return count == 1 ? Packer() : Packer(kind, count);
  }
  /// For the replies to the `count` parts of `request`, which may be no bundle.
  static Packer of_replies(const MessageView& request, std::size_t count);

  void add(const Message& message);
  void add(Message&& message);
  Message take();

 private:
  Packer() = default;

  Message packed_;
  std::size_t missing_ = 1;
  bool bundled_ = false;
};

bool is_bundle(const MessageView& message);
Message left_out();
bool is_left_out(const MessageView& answer);
/// Views of `message`. Error corruption: it is no such bundle.
Result<std::vector<MessageView>> unbundle(BundleKind kind, const MessageView& message);

/// Views of the replies to what Packer::of_requests() made of `count` requests. If a bundle was
/// refused, all are left_out(). Error corruption if it does not decode: the requests may have been
/// carried out.
Result<std::vector<MessageView>> unpack_replies(const MessageView& reply, std::size_t count);

}  // namespace ouro::kv
