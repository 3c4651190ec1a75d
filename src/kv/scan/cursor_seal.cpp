#include "kv/scan/cursor_seal.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

namespace ouro::kv {

std::uint32_t cursor_hash(std::string_view bytes, std::uint64_t kind) {
  return static_cast<std::uint32_t>(hash64(bytes, kind));
}

std::string seal_cursor(std::string bytes, std::uint64_t kind) {
  put_fixed(bytes, cursor_hash(bytes, kind));
  return encode_base64(bytes, Base64::url);
}

Result<std::string> open_cursor(std::string_view token, std::uint64_t kind) {
  Result<std::string> bytes = open_versioned_cursor(token, kind, cursor_version);
  if (bytes) bytes->erase(0, 1);
  return bytes;
}

Result<std::string> open_versioned_cursor(std::string_view token, std::uint64_t kind, char newest) {
  Result<std::string> bytes = decode_base64(token, Base64::url);
  if (!bytes || bytes->size() <= sizeof(std::uint32_t)) return damaged_cursor();
  const std::size_t size = bytes->size() - sizeof(std::uint32_t);
  const auto checksum = load_fixed<std::uint32_t>(bytes->data() + size);
  bytes->resize(size);
  if (cursor_hash(*bytes, kind) != checksum) return damaged_cursor();
  if (const char version = bytes->front(); version < cursor_version || version > newest)
    return Error{ErrorCode::unsupported, "the cursor has version " + std::to_string(int{version}) +
                                             ", but this node supports only up to " +
                                             std::to_string(int{newest}) +
                                             ": start without a cursor"};
  return bytes;
}

Error damaged_cursor() {
  return {ErrorCode::corruption, "the cursor is malformed: send it exactly as it was returned"};
}

}  // namespace ouro::kv
