// Compares a message with the bytes and the decoding behavior of an earlier build.
#pragma once

#include "base/hash.hpp"
#include "base/result.hpp"
#include "base/text.hpp"
#include "runtime/message.hpp"
#include "tests/support/catch.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::golden {

/// Hexadecimal; long inputs as "#" and their hash.
inline std::string text_of(std::string_view bytes) {
  return bytes.size() > 120 ? "#" + std::to_string(hash64(bytes)) : to_hex(bytes);
}

inline std::string attached(const Message& message) {
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes += piece.view();
  return bytes;
}

/// As a peer receives it: with at most one attachment.
inline Message received(std::uint16_t kind, std::string meta, const std::string& attachment) {
  Message message{kind, std::move(meta), {}};
  if (!attachment.empty()) message.attachment.emplace_back(attachment);
  return message;
}

/// Decodes and encodes again; nothing if the decoder rejects the message. A reply that carries an
/// error other than corruption counts as accepted.
template <class Value>
std::optional<Message> recode(const Message& message, const auto& encode, const auto& decode) {
  const auto decoded = decode(message);
  if constexpr (requires(Value reply) { reply.error(); }) {
    if (decoded || decoded.error().code != ErrorCode::corruption) return encode(decoded);
  } else if (decoded) {
    return encode(*decoded);
  }
  return std::nullopt;
}

/// `expected` is "KIND META/ATTACHMENT CUTS TAILS". CUTS counts the truncations of the meta or the
/// attachment that the decoder accepts; TAILS counts which of the two may have a trailing byte.
template <class Value>
void check_message(const Value& value, const auto& encode, const auto& decode,
                   std::string_view expected) {
  const Message message = encode(value);
  const std::string& meta = message.meta;
  const std::string attachment = attached(message);
  const auto again = [&](std::string head, const std::string& tail) {
    return recode<Value>(received(message.kind, std::move(head), tail), encode, decode);
  };
  int cuts = 0;
  for (std::size_t size = 0; size < meta.size(); ++size)
    cuts += again(meta.substr(0, size), attachment).has_value();
  for (std::size_t size = 0; size < attachment.size(); ++size)
    cuts += again(meta, attachment.substr(0, size)).has_value();
  const int tails =
      again(meta + '\1', attachment).has_value() + again(meta, attachment + '\1').has_value();
  const std::string found = std::to_string(message.kind) + " " + text_of(meta) + "/" +
                            text_of(attachment) + " " + std::to_string(cuts) + " " +
                            std::to_string(tails);
  CHECK(found == expected);
  const std::optional<Message> same = again(meta, attachment);
  REQUIRE(same.has_value());
  CHECK((same->kind == message.kind && same->meta == meta && attached(*same) == attachment));
}

}  // namespace ouro::golden
