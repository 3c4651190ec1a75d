// Encodes and decodes the messages between replicas that use base/fields.hpp.
//
// A message type has a description `fields(io, value)` of its meta, `attachment_fields(io, value)`
// of its attachment, or both. An empty attachment is not sent. The meta of a reply begins with a
// status; after an error nothing follows.
#pragma once

#include "base/fields.hpp"
#include "base/result.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::kv {

inline void fields(FieldEncoder& io, DotSet& dots) { dots.encode(io.bytes()); }

template <Syntax syntax>
void fields(FieldDecoder<syntax>& io, DotSet& dots) {
  Result<DotSet> read = DotSet::decode(io.bytes());
  io.require(read.has_value());
  if (read) dots = std::move(*read);
}

/// An impossible arc decodes as ArcId().
void fields(auto& io, ArcId& arc) {
  std::uint8_t kind = arc_kind(arc);
  std::uint32_t number = arc_number(arc);
  io(fixed_width(kind), fixed_width(number));
  if (io.decoding) arc = arc_id(kind, number).value_or(ArcId());
}

namespace wire_parts {

/// The largest number of a family of buckets.
constexpr std::uint64_t family_max = cluster::own_family(
    cluster::layout_births_max, cluster::internal_family(cluster::region_id_max));

/// The error of a message that does not decode.
Error malformed(const Message& message);

SharedBytes attachment_of(const Message& message);

/// 0, or an error code and at most 4 KiB of its message.
std::string encode_status(const Status& status);
Status read_status(FieldDecoder<Syntax::canonical>& io);

/// The meta after the status. Errors: the peer's; corruption for another kind or a bad status.
Result<std::string_view> reply_body(std::uint16_t kind, const Message& message);

/// `meta`: the bytes that precede the fields.
template <class T>
Message to_wire(KindOfMessage auto kind, const T& value, std::string meta = {}) {
  T& described = const_cast<T&>(value);  // as in FieldEncoder
  FieldEncoder io(meta);
  if constexpr (requires { fields(io, described); }) io(value);
  Message message = make_message(kind, std::move(meta));
  if constexpr (requires { attachment_fields(io, described); }) {
    std::string bytes;
    FieldEncoder attached(bytes);
    attachment_fields(attached, described);
    if (!bytes.empty()) message.attachment.emplace_back(std::move(bytes));
  } else {
    static_assert(requires { fields(io, described); });
  }
  return message;
}

template <class T>
Message reply_to_wire(KindOfMessage auto kind, const Result<T>& answer) {
  if (!answer) return make_message(kind, encode_status(answer.error()));
  return to_wire(kind, *answer, encode_status({}));
}

/// Decodes `meta`, which is a part of the message's meta, and the attachment.
template <class T, Syntax syntax>
Result<T> decode_parts(const Message& message, std::string_view meta) {
  T value{};
  FieldDecoder<syntax> io(meta);
  if constexpr (requires { fields(io, value); }) io(value);
  if (!io.done()) return malformed(message);
  if constexpr (requires { attachment_fields(io, value); }) {
    const SharedBytes bytes = attachment_of(message);
    FieldDecoder<syntax> attached(bytes);
    attachment_fields(attached, value);
    if (!attached.done()) return malformed(message);
  }
  return value;
}

/// Error corruption, also for another kind.
template <class T, Syntax syntax = Syntax::canonical>
Result<T> from_wire(KindOfMessage auto kind, const Message& message) {
  if (!has_kind(message, kind)) return malformed(message);
  return decode_parts<T, syntax>(message, message.meta);
}

/// Errors: corruption, or the one that the peer answered.
template <class T, Syntax syntax = Syntax::canonical>
Result<T> reply_from_wire(KindOfMessage auto kind, const Message& message) {
  const Result<std::string_view> body = reply_body(static_cast<std::uint16_t>(kind), message);
  if (!body) return body.error();
  return decode_parts<T, syntax>(message, *body);
}

}  // namespace wire_parts
}  // namespace ouro::kv
