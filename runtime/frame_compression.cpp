#include "runtime/frame_compression.hpp"

#include "base/coding.hpp"
#include "runtime/frame.hpp"

#include <lz4.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro {
namespace {

constexpr std::size_t compressible_size_min = 64;
constexpr std::size_t size_prefix_bytes = sizeof(std::uint32_t);
constexpr std::size_t lz4_ratio_max = 255;

/// Nothing unless the result is smaller.
std::optional<std::string> compress_part(std::string_view plain) {
  if (plain.size() < compressible_size_min) return std::nullopt;
  std::string part(plain.size() - 1, '\0');
  store_fixed(part.data(), static_cast<std::uint32_t>(plain.size()));
  const int size = LZ4_compress_default(plain.data(), part.data() + size_prefix_bytes,
                                        static_cast<int>(plain.size()),
                                        static_cast<int>(part.size() - size_prefix_bytes));
  if (size <= 0) return std::nullopt;
  // A copy, so that a send queue holds no more memory than it counts.
  return part.substr(0, size_prefix_bytes + static_cast<std::size_t>(size));
}

std::optional<std::string> compress_attachment(const Message& message) {
  if (message.attachment.size() == 1) return compress_part(message.attachment.front().view());
  std::string joined;
  joined.reserve(message.attachment_size());
  for (const SharedBytes& piece : message.attachment) joined += piece.view();
  return compress_part(joined);
}

Result<std::string> decompress_part(std::string_view part, std::size_t size_max) {
  Error malformed{ErrorCode::corruption, "received a frame with corrupt compressed data"};
  if (part.size() <= size_prefix_bytes) return malformed;
  const std::size_t size = load_fixed<std::uint32_t>(part.data());
  part.remove_prefix(size_prefix_bytes);
  if (size == 0 || size > size_max || size > part.size() * lz4_ratio_max) return malformed;
  std::string plain(size, '\0');
  const int restored = LZ4_decompress_safe(part.data(), plain.data(), static_cast<int>(part.size()),
                                           static_cast<int>(size));
  if (restored != static_cast<int>(size)) return malformed;
  return plain;
}

}  // namespace

CompressedMessage compress_message(const Message& message) {
  CompressedMessage out;
  out.message.kind = message.kind;
  if (std::optional<std::string> meta = compress_part(message.meta)) {
    out.message.meta = std::move(*meta);
    out.flags |= frame_meta_compressed;
  } else {
    out.message.meta = message.meta;
  }
  if (std::optional<std::string> attachment = compress_attachment(message)) {
    out.message.attachment.emplace_back(std::move(*attachment));
    out.flags |= frame_attachment_compressed;
  } else {
    out.message.attachment = message.attachment;
  }
  return out;
}

Status decompress_message(Message& message, std::uint8_t flags) {
  if ((flags & frame_meta_compressed) != 0) {
    Result<std::string> meta = decompress_part(message.meta, meta_size_max);
    if (!meta) return meta.error();
    message.meta = std::move(*meta);
  }
  if ((flags & frame_attachment_compressed) == 0) return {};
  const std::string_view part =
      message.attachment.size() == 1 ? message.attachment.front().view() : std::string_view();
  Result<std::string> attachment = decompress_part(part, attachment_size_max);
  if (!attachment) return attachment.error();
  message.attachment.front() = SharedBytes(std::move(*attachment));
  return {};
}

}  // namespace ouro
