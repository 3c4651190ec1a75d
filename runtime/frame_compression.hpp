// LZ4 compression of the parts of a frame, for connections of wire version 2. Pure.
//
// A compressed part is its original size (u32) followed by one LZ4 block. FrameHeader::flags says
// which parts are compressed; sizes and checksums are those of the compressed bytes.
#pragma once

#include "base/result.hpp"
#include "runtime/message.hpp"

#include <cstdint>

namespace ouro {

struct CompressedMessage {
  Message message;
  std::uint8_t flags = 0;  ///< For FrameHeader::flags.
};

/// Compresses the parts that become smaller. `message` must fit the bounds of runtime/message.hpp.
CompressedMessage compress_message(const Message& message);

/// Restores the parts that `flags` names. Error corruption if a part is malformed, or if its size
/// exceeds the bounds of runtime/message.hpp or what LZ4 can produce from so few bytes; memory is
/// allocated only after these checks.
Status decompress_message(Message& message, std::uint8_t flags);

}  // namespace ouro
