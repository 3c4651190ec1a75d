// Makes the payloads of log frames smaller (LZ4), so that the log is written, synced and read back
// sooner.
#pragma once

#include "engine/wal/log_frame.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

union LZ4_stream_u;

namespace ouro::engine {

/// Packs one payload after another, each by itself: any frame can be read without those before it.
/// Groups that gain little make it try less often, so data that cannot be packed costs next to
/// nothing. For one thread at a time.
class FramePacker {
 public:
  FramePacker();
  ~FramePacker();
  FramePacker(const FramePacker&) = delete;
  FramePacker& operator=(const FramePacker&) = delete;

  /// The packed payload, with room for a frame's head before it, valid until the next call; or
  /// `payload` itself if that is not clearly larger.
  std::span<char> pack(std::span<char> payload);

 private:
  std::span<char> pack_sparse(std::span<char> payload);

  const std::unique_ptr<LZ4_stream_u, int (*)(LZ4_stream_u*)> stream_;
  std::string packed_;
  unsigned left_out_ = 0;        // payloads to leave as they are before the next try
  unsigned next_pause_ = 1;      // how many those are after the next failure
  unsigned large_left_out_ = 0;  // as left_out_, for pack_sparse()
};

/// What was packed, `size` bytes; null if it does not unpack to so many.
std::shared_ptr<const char[]> unpack(std::string_view packed, std::uint64_t size);

}  // namespace ouro::engine
