#include "kv/wire/bundle.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/wire/wire.hpp"

#include <string>
#include <utility>

namespace ouro::kv {
namespace {

Message empty_bundle(BundleKind kind, std::size_t count) {
  check(count <= bundle_size_max);
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  put_varint(message.meta, count);
  return message;
}

void append_part(Message& message, const Message& part) {
  put_fixed(message.meta, part.kind);
  put_sized(message.meta, part.meta);
  put_varint(message.meta, part.attachment_size());
  message.attachment.insert(message.attachment.end(), part.attachment.begin(),
                            part.attachment.end());
}

}  // namespace

Message bundle(BundleKind kind, const std::vector<Message>& parts) {
  Message message = empty_bundle(kind, parts.size());
  for (const Message& part : parts) append_part(message, part);
  return message;
}

RequestPacker::RequestPacker(Message first, std::size_t count) {
  if (count == 1) {
    packed_ = std::move(first);
    return;
  }
  packed_ = empty_bundle(BundleKind::together, count);
  packed_.attachment.reserve(count * first.attachment.size());
  add(first);
}

void RequestPacker::add(const Message& request) { append_part(packed_, request); }

Result<std::vector<Message>> unpack_replies(Message reply, std::size_t count) {
  if (count == 1) {
    std::vector<Message> one;
    one.push_back(std::move(reply));
    return one;
  }
  if (reply.kind == static_cast<std::uint16_t>(MessageKind::refused))
    return std::vector<Message>(count, left_out());
  Result<std::vector<Message>> parts = unbundle(BundleKind::answers, reply);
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

bool is_left_out(const Message& answer) {
  return answer.kind == static_cast<std::uint16_t>(BundleKind::left_out);
}

Result<std::vector<Message>> unbundle(BundleKind kind, const Message& message) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  SharedBytes attached = message.attachment.empty() ? SharedBytes() : message.attachment.front();
  std::vector<Message> parts(strict.number(bundle_size_max));
  for (Message& part : parts) {
    part.kind = reader.fixed<std::uint16_t>();
    part.meta = strict.text(ouro::meta_size_max);
    const std::size_t size = strict.number(attached.size());
    if (!strict.ok()) break;
    if (size > 0) part.attachment.push_back(attached.part(0, size));
    attached = attached.part(size);
  }
  const bool whole = strict.ok() && reader.finished() && attached.empty();
  if (!whole || message.kind != static_cast<std::uint16_t>(kind))
    return Error{ErrorCode::corruption, "a peer's bundle of messages does not decode"};
  return parts;
}

}  // namespace ouro::kv
