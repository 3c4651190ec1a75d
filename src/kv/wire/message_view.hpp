// A message that lies inside another one.
#pragma once

#include "runtime/message.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ouro::kv {

/// A received message, or a part of a received bundle, without a copy of its bytes. Valid while
/// that message lives and stays in place.
struct MessageView {
  MessageView() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): as a string converts to a string_view.
  MessageView(const Message& message) : kind(message.kind), meta(message.meta) {
    if (message.attachment.empty()) return;
    attached = &message.attachment.front();
    attachment_size = attached->size();
  }

  /// Keeps the received bytes alive by itself.
  SharedBytes attachment() const {
    return attachment_size == 0 ? SharedBytes() : attached->part(attachment_begin, attachment_size);
  }

  std::uint16_t kind = 0;
  std::string_view meta;
  const SharedBytes* attached = nullptr;  ///< The attachment is a part of this.
  std::size_t attachment_begin = 0;
  std::size_t attachment_size = 0;
};

}  // namespace ouro::kv
