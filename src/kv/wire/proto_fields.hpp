// The wire format of Protocol Buffers (protobuf.dev/programming-guides/encoding), for the flat
// messages of messages.proto. Generated code would copy every text field into an object of its own,
// several times for each key. tests/kv/wire_schema_test.cpp holds the two to the same bytes.
#pragma once

#include "base/coding.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace ouro::kv::proto {

// The tags of a field, by its type.
constexpr std::uint32_t number(std::uint32_t field) { return field << 3; }
constexpr std::uint32_t fixed64(std::uint32_t field) { return field << 3 | 1; }
constexpr std::uint32_t bytes(std::uint32_t field) { return field << 3 | 2; }

/// Appends fields, which must come in the order of their numbers.
class FieldWriter {
 public:
  /// For at most `count` fields, whose texts have `text_size` bytes together.
  FieldWriter(std::string& out, std::size_t count, std::size_t text_size)
      : writer_(out, count * field_size_max + text_size + varint_size_max) {}

  /// An `optional` field that is present.
  void put_present(std::uint32_t tag, std::uint64_t value) {
    writer_.varint(tag);
    if ((tag & 7) == fixed64(0))
      writer_.fixed(value);
    else
      writer_.varint(value);
  }
  /// 0 and the empty text are left out.
  void put(std::uint32_t tag, std::uint64_t value) {
    if (value != 0) put_present(tag, value);
  }
  void put(std::uint32_t tag, std::string_view text) {
    if (text.empty()) return;
    writer_.varint(tag);
    writer_.sized(text);
  }

 private:
  static constexpr std::size_t field_size_max = 2 + varint_size_max;

  Writer writer_;
};

struct Field {
  std::uint32_t tag = 0;
  std::uint64_t value = 0;
  std::string_view text;

  std::uint32_t value32() const { return static_cast<std::uint32_t>(value); }
};

/// Calls `take` with each field, also with unknown ones. False if the message is malformed.
template <class Take>
bool for_each_field(std::string_view message, Take take) {
  constexpr std::uint32_t fixed32 = 5;
  Reader reader(message);
  while (!reader.rest().empty()) {
    Field field;
    field.tag =
        static_cast<std::uint32_t>(reader.varint_up_to(std::numeric_limits<std::uint32_t>::max()));
    const std::uint32_t type = field.tag & 7;
    if (type == number(0))
      field.value = reader.varint();
    else if (type == bytes(0))
      field.text = reader.sized();
    else if (type == fixed64(0))
      field.value = reader.fixed<std::uint64_t>();
    else if (type == fixed32)
      field.value = reader.fixed<std::uint32_t>();
    else
      return false;
    if (!reader.ok() || field.tag < number(1)) return false;
    take(field);
  }
  return true;
}

}  // namespace ouro::kv::proto
