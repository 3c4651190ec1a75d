#include "kv/hints/hint_wire.hpp"

#include "kv/wire/wire_parts.hpp"

#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::size_t key_bytes_max = 64;
constexpr std::uint64_t order_rows_max = 4096;
constexpr std::size_t pending_reason_max = 4096;

}  // namespace

void fields(auto& io, HintControl& v) { io(fixed_width(v.verb), fixed_width(v.target)); }
void fields(auto& io, ArcSyncOrder& v) {
  io(v.epoch, at_most(v.arcs.bytes, cluster::ArcBitmap::bytes_max), v.replica, v.to_all_owners);
}
void fields(auto& io, PendingArcs& v) {
  io(at_most(v.arcs.bytes, cluster::ArcBitmap::bytes_max), at_most(v.reason, pending_reason_max));
}

bool is_hint_request(std::uint16_t kind) {
  switch (static_cast<HintKind>(kind)) {
    case HintKind::keep:
    case HintKind::deliver:
    case HintKind::control:
    case HintKind::sync_arcs:
      return true;
    default:
      return false;
  }
}

Message encode(const KeepOrder& order) {
  Message message =
      make_message(HintKind::keep, encode_fields(fixed_width(order.epoch), hint_key(order.hint)));
  message.attachment = encode_hint(order.hint);
  return message;
}

Result<KeepOrder> decode_keep(const Message& message) {
  Epoch epoch = 0;
  std::string key;
  if (!has_kind(message, HintKind::keep) ||
      !decode_fields<Syntax::canonical>(message.meta, fixed_width(epoch),
                                        at_most(key, key_bytes_max)))
    return malformed(message);
  Result<Hint> hint = decode_hint(key, attachment_of(message));
  if (!hint) return hint.error();
  return KeepOrder{epoch, std::move(*hint)};
}

// The meta has the key and size of each row; the values are the attachment.
Message encode(const DeliverOrder& order) {
  Message message = make_message(HintKind::deliver);
  FieldEncoder io(message.meta);
  io(fixed_width(order.epoch), sequence_of(order.rows, order_rows_max, [&](const HintRow& row) {
       io(row.key, row.value.size());
       message.attachment.push_back(row.value);
     }));
  return message;
}

Result<DeliverOrder> decode_deliver(const Message& message) {
  DeliverOrder order;
  SharedBytes left = attachment_of(message);
  FieldDecoder<Syntax::canonical> io(message.meta);
  io(fixed_width(order.epoch), sequence_of(order.rows, order_rows_max, [&](HintRow& row) {
       std::size_t size = 0;
       io(at_most(row.key, key_bytes_max), at_most(size, left.size()));
       row.value = left.part(0, size);
       left = left.part(size);
     }));
  if (!has_kind(message, HintKind::deliver) || !io.done() || !left.empty())
    return malformed(message);
  return order;
}

Message encode(const HintControl& order) { return to_wire(HintKind::control, order); }

Result<HintControl> decode_hint_control(const Message& message) {
  Result<HintControl> order = from_wire<HintControl>(HintKind::control, message);
  if (order && (order->verb < HintControl::Verb::pause || order->verb > HintControl::Verb::dropped))
    return Error{ErrorCode::unsupported,
                 "this node does not support the request, which comes from a newer version"};
  return order;
}

Message encode(const ArcSyncOrder& order) { return to_wire(HintKind::sync_arcs, order); }

Result<ArcSyncOrder> decode_arc_sync(const Message& message) {
  return from_wire<ArcSyncOrder>(HintKind::sync_arcs, message);
}

Message encode_arc_sync_reply(const Result<PendingArcs>& pending) {
  return reply_to_wire(HintKind::sync_arcs_reply, pending);
}

Result<PendingArcs> decode_arc_sync_reply(const Message& message) {
  return reply_from_wire<PendingArcs>(HintKind::sync_arcs_reply, message);
}

Message encode_hint_reply(HintKind kind, const Status& status) {
  return make_message(kind, encode_status(status));
}

Status decode_hint_reply(HintKind kind, const Message& message) {
  FieldDecoder<Syntax::canonical> io(message.meta);
  Status status = read_status(io);
  if (!has_kind(message, kind) || !io.done()) return malformed(message);
  return status;
}

Message encode_deliver_reply(const Deliveries& deliveries) {
  Message message = make_message(HintKind::deliver_reply);
  for (const Status& status : deliveries) message.meta += encode_status(status);
  return message;
}

Result<Deliveries> decode_deliver_reply(const Message& message, std::size_t rows) {
  FieldDecoder<Syntax::canonical> io(message.meta);
  Deliveries deliveries;
  while (deliveries.size() < rows && io.ok()) deliveries.push_back(read_status(io));
  if (!has_kind(message, HintKind::deliver_reply) || !io.done()) return malformed(message);
  return deliveries;
}

}  // namespace ouro::kv
