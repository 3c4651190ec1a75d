// Integers and byte strings in the formats of disk and wire.
//
// Little-endian unless the name says big; varints are LEB128 (7 bits a byte, low group first).
#pragma once

#include "base/check.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace ouro {

static_assert(std::endian::native == std::endian::little, "the formats' readers assume this");

template <class Integer>
void put_fixed(std::string& out, Integer value) {
  char bytes[sizeof value];
  std::memcpy(bytes, &value, sizeof value);
  out.append(bytes, sizeof value);
}

/// Big-endian, so that the bytes sort as the numbers do.
void put_big64(std::string& out, std::uint64_t value);
void put_big32(std::string& out, std::uint32_t value);
inline void put_varint(std::string& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}
/// A varint length, then the bytes.
void put_sized(std::string& out, std::string_view bytes);

template <class Integer>
Integer load_fixed(const char* at) {
  Integer value;
  std::memcpy(&value, at, sizeof value);
  return value;
}

/// Writes `value` over the bytes at `at`.
template <class Integer>
void store_fixed(char* at, Integer value) {
  std::memcpy(at, &value, sizeof value);
}

std::uint64_t load_big64(const char* at);
std::uint32_t load_big32(const char* at);

constexpr std::size_t varint_size_max = 10;

/// Appends to a string that grows once instead of once per item. The string must not be used
/// otherwise until the writer is destroyed.
class Writer {
 public:
  /// At most `size_max` bytes may be written (checked); a varint counts as varint_size_max.
  Writer(std::string& out, std::size_t size_max) : out_(out) {
    out.append(size_max, '\0');
    end_ = out.data() + out.size();
    at_ = end_ - size_max;
  }
  ~Writer() { out_.erase(static_cast<std::size_t>(at_ - out_.data())); }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  template <class Integer>
  void fixed(Integer value) {
    check(room() >= sizeof value);
    store_fixed(at_, value);
    at_ += sizeof value;
  }
  void varint(std::uint64_t value) {
    check(room() >= varint_size_max);
    char* at = at_;
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at = static_cast<char>(value);
    at_ = at + 1;
  }
  void bytes(std::string_view bytes) {
    check(room() >= bytes.size());
    if (!bytes.empty()) std::memcpy(at_, bytes.data(), bytes.size());
    at_ += bytes.size();
  }
  /// A varint length, then the bytes.
  void sized(std::string_view text) {
    varint(text.size());
    bytes(text);
  }

 private:
  std::size_t room() const { return static_cast<std::size_t>(end_ - at_); }

  std::string& out_;
  char* at_;
  char* end_;
};

/// Reads a byte string from the front and never past its end. The first read that does not fit
/// makes the reader bad for good: read everything, then ask ok() once.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  template <class Integer>
  Integer fixed() {
    const std::string_view bytes = take(sizeof(Integer));
    return bytes.empty() ? Integer{} : load_fixed<Integer>(bytes.data());
  }
  std::uint64_t big64();
  std::uint32_t big32();
  std::uint64_t varint() {
    if (!ok_ || rest_.empty() || static_cast<unsigned char>(rest_.front()) >= 0x80)
      return long_varint();
    const auto only = static_cast<unsigned char>(rest_.front());
    rest_.remove_prefix(1);
    return only;
  }
  /// A varint that must be at most `limit`.
  std::uint64_t varint_up_to(std::uint64_t limit) {
    const std::uint64_t value = varint();
    if (value <= limit) return value;
    ok_ = false;
    return 0;
  }
  std::string_view sized() { return take(varint_up_to(rest_.size())); }
  std::string_view bytes(std::size_t count) { return take(count); }

  /// Makes the reader bad, for a value that fits but is invalid.
  void fail() noexcept { ok_ = false; }
  bool ok() const noexcept { return ok_; }
  /// All was read and nothing is left over.
  bool finished() const noexcept { return ok_ && rest_.empty(); }
  std::string_view rest() const noexcept { return rest_; }

 private:
  std::uint64_t long_varint();
  std::string_view take(std::size_t count) {
    if (!ok_ || count > rest_.size()) {
      ok_ = false;
      return {};
    }
    const std::string_view front(rest_.data(), count);
    rest_.remove_prefix(count);
    return front;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace ouro
