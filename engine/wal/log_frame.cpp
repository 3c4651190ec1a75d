#include "engine/wal/log_frame.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "engine/wal/frame_packer.hpp"

#include <cstring>
#include <limits>
#include <span>

namespace ouro::engine {
namespace {

// u32 checksum | u8 check of the head | u8 type, then the numbers.
constexpr std::size_t checksum_size = 4;
constexpr std::size_t type_at = checksum_size + 1;
constexpr std::size_t frame_size_min = type_at + 5;
constexpr std::uint8_t packed_bit = 0x80;

std::uint64_t frame_seed(const LogHeader& log, std::uint64_t offset) {
  return file_seed(log) ^ offset;
}

std::uint8_t head_check(std::string_view head, std::uint64_t seed) {
  return static_cast<std::uint8_t>(hash64(head, seed));
}

std::uint32_t checksum(std::string_view frame, std::uint64_t seed) {
  return static_cast<std::uint32_t>(hash64(frame.substr(checksum_size), seed));
}

bool known(std::uint8_t type) {
  switch (static_cast<FrameType>(type & ~packed_bit)) {
    case FrameType::batch:
    case FrameType::pad:
    case FrameType::edit:
      return true;
  }
  return false;
}

char* write_varint(char* at, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
  *at++ = static_cast<char>(value);
  return at;
}

/// What the head of a frame says of its payload.
struct Payload {
  std::uint64_t stored = 0;  ///< Bytes in the log.
  std::uint64_t size = 0;    ///< Bytes once it is unpacked.
  bool packed = false;
};

// How far behind the durable part the frame lies is a small number where writes are synced, and
// where none ever was there is nothing to tell.
std::uint64_t encode_synced(std::uint64_t synced_upto, std::uint64_t offset) {
  return synced_upto == log_header_size ? 0 : offset - synced_upto + 1;
}

bool decode_synced(std::uint64_t number, std::uint64_t offset, std::uint64_t& synced_upto) {
  if (number > offset - log_header_size) return false;
  synced_upto = number == 0 ? log_header_size : offset - (number - 1);
  return true;
}

/// The part of the head from the type on; false if it makes no sense.
bool read_head(Reader& reader, std::uint64_t offset, LogFrame& frame, Payload& payload) {
  const auto type = reader.fixed<std::uint8_t>();
  frame.type = static_cast<FrameType>(type & ~packed_bit);
  payload.packed = (type & packed_bit) != 0;
  constexpr std::uint64_t size_max = std::numeric_limits<std::uint32_t>::max();
  payload.stored = reader.varint_up_to(size_max);
  payload.size = payload.packed ? reader.varint_up_to(size_max) : payload.stored;
  frame.count = static_cast<std::uint32_t>(reader.varint_up_to(size_max));
  frame.first_sequence = reader.varint();
  return decode_synced(reader.varint(), offset, frame.synced_upto) && reader.ok();
}

}  // namespace

void begin_frame(std::string& out) { out.assign(frame_head_max, '\0'); }

std::string_view finish_frame(std::string& buffer, const LogFrame& frame, const LogHeader& log,
                              std::uint64_t offset, FramePacker* packer) {
  std::span<char> payload = std::span(buffer).subspan(frame_head_max);
  const std::size_t size = payload.size();
  check(size <= std::numeric_limits<std::uint32_t>::max());
  if (packer != nullptr) payload = packer->pack(payload);
  const bool packed = payload.size() < size;

  char head[frame_head_max];
  char* end = head + type_at;
  *end++ = static_cast<char>(static_cast<std::uint8_t>(frame.type) | (packed ? packed_bit : 0));
  end = write_varint(end, payload.size());
  if (packed) end = write_varint(end, size);
  end = write_varint(end, frame.count);
  end = write_varint(end, frame.first_sequence);
  end = write_varint(end, encode_synced(frame.synced_upto, offset));
  const auto head_size = static_cast<std::size_t>(end - head);

  char* const begin = payload.data() - head_size;
  const std::string_view whole(begin, head_size + payload.size());
  const std::uint64_t seed = frame_seed(log, offset);
  head[checksum_size] =
      static_cast<char>(head_check(std::string_view(head, head_size).substr(type_at), seed));
  std::memcpy(begin, head, head_size);
  store_fixed(begin, checksum(whole, seed));
  return whole;
}

bool read_frame(std::string_view log_bytes, std::uint64_t offset, const LogHeader& log,
                LogFrame& frame) {
  if (offset < log_header_size || offset + frame_size_min > log_bytes.size()) return false;
  const std::string_view rest = log_bytes.substr(offset);
  // The cheap tests come first: behind damage this is asked about every byte.
  if (!known(static_cast<std::uint8_t>(rest[type_at]))) return false;
  Reader reader(rest.substr(type_at));
  Payload payload;
  if (!read_head(reader, offset, frame, payload)) return false;
  const std::size_t head_size = rest.size() - reader.rest().size();
  const std::uint64_t seed = frame_seed(log, offset);
  if (static_cast<std::uint8_t>(rest[checksum_size]) !=
      head_check(rest.substr(type_at, head_size - type_at), seed))
    return false;
  if (payload.stored > rest.size() - head_size) return false;
  const std::string_view whole = rest.substr(0, head_size + payload.stored);
  if (load_fixed<std::uint32_t>(whole.data()) != checksum(whole, seed)) return false;
  frame.payload = whole.substr(head_size);
  frame.end = offset + whole.size();
  frame.room.reset();
  if (!payload.packed) return true;
  frame.room = unpack(frame.payload, payload.size);
  frame.payload = {frame.room.get(), frame.room ? payload.size : 0};
  return frame.room != nullptr;
}

std::optional<FoundFrame> find_frame(std::string_view log_bytes, std::uint64_t offset,
                                     const LogHeader& log) {
  FoundFrame found;
  for (found.offset = offset; found.offset + frame_size_min <= log_bytes.size(); ++found.offset)
    if (read_frame(log_bytes, found.offset, log, found.frame)) return found;
  return std::nullopt;
}

}  // namespace ouro::engine
