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
#include "kv/wire/rpc.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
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

/// Converts to the MessageCodec of a request or a response whose fields have a description.
template <auto kind, Syntax syntax>
struct DescribedCodec {
  template <class T>
  constexpr operator MessageCodec<T, T>() const {
    return {kind, &write<T>, &read<T>};
  }
  template <class T>
  constexpr operator MessageCodec<Result<T>, T>() const {
    return {kind, &write_reply<T>, &read_reply<T>};
  }

 private:
  template <class T>
  static Message write(const T& request) {
    return to_wire(kind, request);
  }
  template <class T>
  static Result<T> read(const Message& message) {
    return from_wire<T, syntax>(kind, message);
  }

  template <class T>
  static Message write_reply(const Result<T>& response) {
    if (!response) return make_message(kind, encode_status(response.error()));
    if constexpr (std::is_void_v<T>)
      return make_message(kind, encode_status({}));
    else
      return to_wire(kind, *response, encode_status({}));
  }
  template <class T>
  static Result<T> read_reply(const Message& message) {
    const Result<std::string_view> body = reply_body(static_cast<std::uint16_t>(kind), message);
    if (!body) return body.error();
    if constexpr (std::is_void_v<T>)
      return body->empty() || syntax == Syntax::extensible ? Status() : Status(malformed(message));
    else
      return decode_parts<T, syntax>(message, *body);
  }
};

template <auto kind>
constexpr DescribedCodec<kind, Syntax::canonical> canonical_codec{};
template <auto kind>
constexpr DescribedCodec<kind, Syntax::extensible> extensible_codec{};

}  // namespace wire_parts
}  // namespace ouro::kv
