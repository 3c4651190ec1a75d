#include "kv/hints/hint_wire.hpp"

#include "kv/wire/wire_parts.hpp"
#include "runtime/frame.hpp"
#include "runtime/frame_compression.hpp"

#include <algorithm>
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
  return is_kind_of<KeepOrder, DeliverOrder, HintControl, ArcSyncOrder>(kind);
}

Deliveries status_per_row(Result<Deliveries> response, std::size_t rows) {
  if (response && response->size() == rows) return std::move(*response);
  Error error = response ? malformed(make_message(HintKind::deliver_reply)) : response.error();
  if (error.code == ErrorCode::corruption) error.code = ErrorCode::io;
  return Deliveries(rows, error);
}

namespace {

Message encode_keep(const KeepOrder& order) {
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
  if (hint->form == HintForm::reference) return malformed(message);  // it would count as a vote
  return KeepOrder{epoch, std::move(*hint)};
}

/// Small rows are mostly names and clocks, which repeat.
bool is_worth_compressing(const DeliverOrder& order, std::size_t bytes) {
  constexpr std::size_t small_row = 4096;
  return bytes <= order.rows.size() * small_row;
}

// The meta has the key and size of each row; the values are the attachment.
Message encode_deliver(const DeliverOrder& order) {
  Message message = make_message(HintKind::deliver);
  FieldEncoder io(message.meta);
  io(fixed_width(order.epoch), sequence_of(order.rows, order_rows_max, [&](const HintRow& row) {
       io(row.key, row.value.size());
       message.attachment.push_back(row.value);
     }));
  if (!is_worth_compressing(order, message.attachment_size())) return message;
  Message values;
  values.attachment = std::move(message.attachment);
  CompressedMessage compressed = compress_message(values);
  message.attachment = std::move(compressed.message.attachment);
  if (compressed.flags != 0) io(true);
  return message;
}

Result<DeliverOrder> decode_deliver(const Message& message) {
  DeliverOrder order;
  std::vector<std::size_t> sizes;
  bool compressed = false;
  FieldDecoder<Syntax::canonical> io(message.meta);
  io(fixed_width(order.epoch), sequence_of(order.rows, order_rows_max, [&](HintRow& row) {
       io(at_most(row.key, key_bytes_max), at_most(sizes.emplace_back(), attachment_size_max));
     }));
  if (io.trailing()) {
    io(compressed);
    io.require(compressed);
  }
  Message values;
  values.attachment = {attachment_of(message)};
  if (!has_kind(message, HintKind::deliver) || !io.done() ||
      !decompress_message(values, compressed ? frame_attachment_compressed : 0))
    return malformed(message);
  SharedBytes left = attachment_of(values);
  for (std::size_t i = 0; i < order.rows.size(); ++i) {
    if (sizes[i] > left.size()) return malformed(message);
    order.rows[i].value = left.part(0, sizes[i]);
    left = left.part(sizes[i]);
  }
  if (!left.empty()) return malformed(message);
  return order;
}

Message encode_hint_control(const HintControl& order) { return to_wire(HintKind::control, order); }

Result<HintControl> decode_hint_control(const Message& message) {
  Result<HintControl> order = from_wire<HintControl>(HintKind::control, message);
  if (order && (order->verb < HintControl::Verb::pause || order->verb > HintControl::Verb::dropped))
    return Error{ErrorCode::unsupported,
                 "this node does not support the request, which comes from a newer version"};
  return order;
}

Message encode_deliver_reply(const Result<Deliveries>& deliveries) {
  if (!deliveries) return make_message(HintKind::deliver_reply, encode_status(deliveries.error()));
  Message message = make_message(HintKind::deliver_reply);
  for (const Status& status : *deliveries) message.meta += encode_status(status);
  return message;
}

Result<Deliveries> decode_deliver_reply(const Message& message) {
  FieldDecoder<Syntax::canonical> io(message.meta);
  Deliveries deliveries;
  while (deliveries.size() < order_rows_max && io.trailing()) deliveries.push_back(read_status(io));
  if (!has_kind(message, HintKind::deliver_reply) || !io.done()) return malformed(message);
  return deliveries;
}

}  // namespace

constinit const Rpc<KeepOrder, void> KeepOrder::rpc{{HintKind::keep, encode_keep, decode_keep},
                                                    canonical_codec<HintKind::keep_reply>};
constinit const Rpc<DeliverOrder, Deliveries> DeliverOrder::rpc{
    {HintKind::deliver, encode_deliver, decode_deliver},
    {HintKind::deliver_reply, encode_deliver_reply, decode_deliver_reply}};
constinit const Rpc<HintControl, void> HintControl::rpc{
    {HintKind::control, encode_hint_control, decode_hint_control},
    canonical_codec<HintKind::control_reply>};
constinit const Rpc<ArcSyncOrder, PendingArcs> ArcSyncOrder::rpc{
    canonical_codec<HintKind::sync_arcs>, canonical_codec<HintKind::sync_arcs_reply>};

}  // namespace ouro::kv
