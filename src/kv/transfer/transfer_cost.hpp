// The size of chunks, and what both sides of a transfer charge to the background throttle.
#pragma once

#include "kv/flow/governor.hpp"
#include "kv/wire/transfer_wire.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace ouro::kv {

constexpr std::size_t chunk_bytes_first = std::size_t{256} << 10;

/// The size to request after a chunk of up to `bytes` took `time`, throttling included. Large
/// chunks need fewer syncs and round trips. Small ones lose less when a narrow link breaks.
constexpr std::size_t next_chunk_bytes(std::size_t bytes, Duration time) {
  if (time < std::chrono::milliseconds(250)) bytes *= 2;
  if (time > std::chrono::seconds(2)) bytes /= 2;
  return std::clamp(bytes, chunk_bytes_first / 8, chunk_bytes_first * 4);
}

/// The bytes of the chunk's keys and records.
inline std::size_t payload_bytes(const Chunk& chunk) {
  std::size_t bytes = chunk.records.size();
  for (const ChunkEntry& entry : chunk.entries) bytes += entry.data_key.size();
  return bytes;
}

/// `streamed`: the keys were read in one scan, not looked up one by one.
inline std::size_t throttle_cost(const Chunk& chunk, bool streamed) {
  return payload_bytes(chunk) +
         chunk.entries.size() * (streamed ? Governor::streamed_item_cost : Governor::item_cost);
}

/// For bytes that were read, but neither sent nor written.
constexpr std::size_t scan_cost(std::size_t bytes) { return bytes / 4; }

}  // namespace ouro::kv
