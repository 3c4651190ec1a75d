#include "kv/wire/bundle.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/wire/wire.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::kv {

Packer::Packer(BundleKind kind, std::size_t count) : missing_(count), bundled_(true) {
  check(count <= bundle_size_max);
  packed_.kind = static_cast<std::uint16_t>(kind);
  put_varint(packed_.meta, count);
}

Packer Packer::of_replies(const MessageView& request, std::size_t count) {
  return is_bundle(request) ? Packer(BundleKind::answers, count) : Packer();
}

void Packer::add(const Message& message) {
  check(missing_ > 0);
  if (!bundled_) return add(Message(message));
  constexpr std::size_t framing_max = 2 + 2 * varint_size_max;
  const std::size_t size = framing_max + message.meta.size();
  if (packed_.meta.size() <= varint_size_max && packed_.attachment.empty()) {
    // The parts are much alike, unless the first is exceptionally large.
    constexpr std::size_t usual_size_max = 256;
    packed_.meta.reserve(missing_ * std::min(size, usual_size_max) + size);
    packed_.attachment.reserve(missing_ * std::min<std::size_t>(message.attachment.size(), 2));
  }
  --missing_;
  Writer writer(packed_.meta, size);
  writer.fixed(message.kind);
  writer.sized(message.meta);
  writer.varint(message.attachment_size());
  for (const SharedBytes& piece : message.attachment) packed_.attachment.push_back(piece);
}

void Packer::add(Message&& message) {
  if (bundled_) return add(std::as_const(message));
  check(missing_-- == 1);
  packed_ = std::move(message);
}

Message Packer::take() {
  check(missing_ == 0);
  return std::move(packed_);
}

bool is_bundle(const MessageView& message) {
  const auto kind = static_cast<BundleKind>(message.kind);
  return kind == BundleKind::together || kind == BundleKind::fetches;
}

Result<std::vector<MessageView>> unpack_replies(const MessageView& reply, std::size_t count) {
  if (count == 1) return std::vector<MessageView>{reply};
  if (reply.kind == static_cast<std::uint16_t>(MessageKind::refused)) {
    MessageView none;
    none.kind = static_cast<std::uint16_t>(BundleKind::left_out);
    return std::vector<MessageView>(count, none);
  }
  Result<std::vector<MessageView>> parts = unbundle(BundleKind::answers, reply);
  if (parts && parts->size() != count)
    return Error{ErrorCode::corruption, "a peer sent " + std::to_string(parts->size()) +
                                            " replies to " + std::to_string(count) + " requests"};
  return parts;
}

Message left_out() {
  Message message;
  message.kind = static_cast<std::uint16_t>(BundleKind::left_out);
  return message;
}

bool is_left_out(const MessageView& answer) {
  return answer.kind == static_cast<std::uint16_t>(BundleKind::left_out);
}

Result<std::vector<MessageView>> unbundle(BundleKind kind, const MessageView& message) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  std::size_t attached = 0;
  std::vector<MessageView> parts(strict.number(bundle_size_max));
  for (MessageView& part : parts) {
    part.kind = reader.fixed<std::uint16_t>();
    part.meta = strict.text(ouro::meta_size_max);
    part.attached = message.attached;
    part.attachment_begin = message.attachment_begin + attached;
    part.attachment_size = strict.number(message.attachment_size - attached);
    if (!strict.ok()) break;
    attached += part.attachment_size;
  }
  const bool whole = strict.ok() && reader.finished() && attached == message.attachment_size;
  if (!whole || message.kind != static_cast<std::uint16_t>(kind))
    return Error{ErrorCode::corruption, "a peer's bundle of messages does not decode"};
  return parts;
}

}  // namespace ouro::kv
