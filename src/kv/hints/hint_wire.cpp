#include "kv/hints/hint_wire.hpp"

#include "base/coding.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/wire/wire_parts.hpp"

#include <limits>
#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::size_t key_bytes_max = 64;
constexpr std::uint64_t order_rows_max = 4096;
constexpr std::size_t detail_size_max = 4 * 1024;
constexpr std::uint64_t any = std::numeric_limits<std::uint64_t>::max();
constexpr auto last_error_code = static_cast<std::uint64_t>(ErrorCode::not_leader);

void put_status(std::string& meta, const Status& status) {
  put_varint(meta, status ? 0 : static_cast<std::uint64_t>(status.error().code));
  if (!status) put_sized(meta, std::string_view(status.error().message).substr(0, detail_size_max));
}

Status read_status(StrictReader& strict) {
  const std::uint64_t code = strict.number(any);
  if (!strict.ok() || code == 0) return {};
  // A code of a later version still means that it failed.
  return Error{code <= last_error_code ? static_cast<ErrorCode>(code) : ErrorCode::io,
               std::string(strict.text(detail_size_max))};
}

}  // namespace

bool is_hint_request(std::uint16_t kind) {
  switch (static_cast<HintKind>(kind)) {
    case HintKind::keep:
    case HintKind::deliver:
    case HintKind::control:
      return true;
    default:
      return false;
  }
}

Message encode(const KeepOrder& order) {
  std::string meta;
  put_fixed(meta, order.epoch);
  put_sized(meta, hint_key(order.hint));
  Message message = message_of(HintKind::keep, std::move(meta));
  message.attachment = encode_hint(order.hint);
  return message;
}

Result<KeepOrder> decode_keep(const Message& message) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  KeepOrder order;
  order.epoch = reader.fixed<Epoch>();
  const std::string_view key = strict.text(key_bytes_max);
  if (!is(message, HintKind::keep) || !strict.ok() || !reader.finished()) return malformed(message);
  Result<Hint> hint = decode_hint(key, attachment_of(message));
  if (!hint) return hint.error();
  order.hint = std::move(*hint);
  return order;
}

Message encode(const DeliverOrder& order) {
  std::string meta;
  put_fixed(meta, order.epoch);
  put_varint(meta, order.rows.size());
  for (const HintRow& row : order.rows) {
    put_sized(meta, row.key);
    put_varint(meta, row.value.size());
  }
  Message message = message_of(HintKind::deliver, std::move(meta));
  for (const HintRow& row : order.rows) message.attachment.push_back(row.value);
  return message;
}

Result<DeliverOrder> decode_deliver(const Message& message) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  DeliverOrder order;
  order.epoch = reader.fixed<Epoch>();
  const std::uint64_t count = strict.number(order_rows_max);
  SharedBytes left = attachment_of(message);
  for (std::uint64_t i = 0; i < count && strict.ok(); ++i) {
    const std::string_view key = strict.text(key_bytes_max);
    const std::uint64_t size = strict.number(left.size());
    if (!strict.ok()) break;
    order.rows.push_back({std::string(key), left.part(0, size)});
    left = left.part(size);
  }
  if (!is(message, HintKind::deliver) || !strict.ok() || !reader.finished() || !left.empty())
    return malformed(message);
  return order;
}

Message encode(const HintControl& order) {
  std::string meta(1, static_cast<char>(order.verb));
  put_fixed(meta, to_integer(order.target));
  return message_of(HintKind::control, std::move(meta));
}

Result<HintControl> decode_hint_control(const Message& message) {
  Reader reader(message.meta);
  HintControl order;
  const auto verb = reader.fixed<std::uint8_t>();
  order.verb = static_cast<HintControl::Verb>(verb);
  order.target = NodeId(reader.fixed<std::uint32_t>());
  if (!is(message, HintKind::control) || !reader.finished()) return malformed(message);
  if (verb < 1 || verb > 4)
    return Error{ErrorCode::unsupported,
                 "this node does not support the request, which comes from a newer version"};
  return order;
}

Message encode_hint_reply(HintKind kind, const Status& status) {
  std::string meta;
  put_status(meta, status);
  return message_of(kind, std::move(meta));
}

Status decode_hint_reply(HintKind kind, const Message& message) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  Status status = read_status(strict);
  if (!is(message, kind) || !strict.ok() || !reader.finished()) return malformed(message);
  return status;
}

Message encode_deliver_reply(const Deliveries& deliveries) {
  std::string meta;
  for (const Status& status : deliveries) put_status(meta, status);
  return message_of(HintKind::deliver_reply, std::move(meta));
}

Result<Deliveries> decode_deliver_reply(const Message& message, std::size_t rows) {
  Reader reader(message.meta);
  StrictReader strict(reader);
  Deliveries deliveries;
  for (std::size_t i = 0; i < rows && strict.ok(); ++i) deliveries.push_back(read_status(strict));
  if (!is(message, HintKind::deliver_reply) || !strict.ok() || !reader.finished())
    return malformed(message);
  return deliveries;
}

}  // namespace ouro::kv
