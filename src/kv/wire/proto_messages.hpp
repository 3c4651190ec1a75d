// What the codecs of the messages in messages.proto have in common.
#pragma once

#include "base/result.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/wire/message_view.hpp"
#include "kv/wire/proto_fields.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv::proto {

/// A message of at most `count` fields, which `put` writes.
template <class Put>
Message pack(MessageKind kind, std::size_t count, std::size_t text_size, Put put) {
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  {
    FieldWriter out(message.meta, count, text_size);
    put(out);
  }
  return message;
}

template <class Take>
bool unpack(MessageKind kind, const MessageView& message, Take take) {
  return message.kind == static_cast<std::uint16_t>(kind) && for_each_field(message.meta, take);
}

inline Error undecodable(const MessageView& message) {
  return {ErrorCode::corruption,
          "a peer's message of kind " + std::to_string(message.kind) +
              " cannot be decoded: check that both nodes run compatible versions"};
}

inline std::string bytes_of(const DotSet& dots) {
  std::string bytes;
  dots.encode(bytes);
  return bytes;
}

inline Result<DotSet> dots_of(std::string_view bytes) {
  Reader reader(bytes);
  Result<DotSet> dots = DotSet::decode(reader);
  if (dots && !reader.finished())
    return Error{ErrorCode::corruption, "a peer's dot set has bytes left over"};
  return dots;
}

// A code of a later version still means that it failed.
inline ErrorCode error_code_of(std::uint32_t code) {
  constexpr auto last_error_code = static_cast<std::uint32_t>(ErrorCode::stale_epoch);
  return code <= last_error_code ? static_cast<ErrorCode>(code) : ErrorCode::io;
}

}  // namespace ouro::kv::proto
