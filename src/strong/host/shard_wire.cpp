#include "strong/host/shard_wire.hpp"

#include "base/fields.hpp"
#include "raft/format.hpp"
#include "raft/wire.hpp"

#include <string>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::uint8_t shard_wire_version = 1;
/// Set in the kind of a packet that is followed by a SpaceAdvice.
constexpr std::uint16_t advice_bit = 0x8000;
/// The same for a RetentionAdvice.
constexpr std::uint16_t retention_bit = 0x4000;
constexpr std::uint16_t incomplete_bit = 0x2000;
constexpr unsigned sender_declines = 1, sender_is_full = 2;

Message shard_message(ShardMessage kind, const SharedBytes& attachment, const auto&... meta) {
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  message.parks = is_parked_shard_message(message.kind);
  FieldEncoder io(message.meta);
  io(format_byte(shard_wire_version), meta...);
  if (!attachment.empty()) message.attachment.push_back(attachment);
  return message;
}

bool read_meta(const Message& message, auto&&... meta) {
  return decode_fields(message.meta, format_byte(shard_wire_version), meta...);
}

SharedBytes whole_attachment(const Message& message) {
  if (message.attachment.size() == 1) return message.attachment.front();
  if (message.attachment.empty()) return {};
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes.append(piece.view());
  return SharedBytes(std::move(bytes));
}

/// The number plus one, or 0 for nothing.
void size_field(auto& io, std::optional<std::uint64_t>& size) {
  std::uint64_t number = size ? *size + 1 : 0;
  io(number);
  if (io.decoding && number > 0) size = number - 1;
}

}  // namespace

void fields(auto& io, ShardId& v) {
  io(at_most(v.bucket, cluster::era_max), at_most(v.shard, cluster::shards_max - 1));
}
void fields(auto& io, SpaceAdvice& v) {
  io(v.only_shrinks);
  size_field(io, v.leader_bytes);
}
void fields(auto& io, RetentionAdvice& v) { io(at_most(v.from, raft::number_max), v.bytes_max); }
void fields(auto& io, LogExtent& v) {
  io(at_most(v.commit, raft::number_max), at_most(v.commit_term, raft::number_max),
     at_most(v.last, raft::number_max));
}
void fields(auto& io, EpochBarrier& v) { io(v.epoch, v.drain); }

void fields(auto& io, StreamChunk& v) {
  std::string end = v.end ? encode_applied_state(*v.end) : std::string();
  io(v.id, at_most(v.group, cluster::era_max), at_most(v.term, raft::number_max),
     fixed_width(v.stream), v.sequence, end);
  if (!io.decoding || end.empty()) return;
  Result<AppliedState> state = decode_applied_state(end);
  io.require(state && state->index != 0 && state->term != 0 && !state->incomplete &&
             !state->configuration.voters.empty());
  if (state) v.end = std::move(*state);
}

void fields(auto& io, ReplicaSurvey& v) {
  constexpr unsigned serves = 1, has_growth = 2;
  unsigned flags =
      (v.serves ? serves : 0) | (v.split != SplitStage::none || v.client_bytes ? has_growth : 0);
  io(at_most(v.shard, cluster::shards_max - 1), at_most(v.group, cluster::era_max),
     at_most(flags, serves | has_growth), v.forgot, v.intact, v.term, v.last_term, v.last,
     v.prepared);
  if (io.decoding) v.serves = (flags & serves) != 0;
  if ((flags & has_growth) != 0) {
    io(at_most(v.split, SplitStage::lost_rows));
    size_field(io, v.client_bytes);
  }
  size_field(io, v.bytes);
  std::string encoded = raft::encode_configuration(v.configuration);
  io(encoded);
  if (!io.decoding) return;
  std::optional<raft::Configuration> configuration = raft::decode_configuration(encoded);
  io.require(configuration.has_value());
  if (configuration) v.configuration = std::move(*configuration);
}

Message to_message(const PacketBundle& bundle) {
  const unsigned sender = bundle.full ? sender_is_full : bundle.declines ? sender_declines : 0;
  Message message = shard_message(ShardMessage::packets, {}, sender);
  FieldEncoder io(message.meta);
  for (const auto& [id, packet, advice, retention, incomplete] : bundle.packets) {
    Message inner = raft::encode_packet(packet);
    const bool advises = advice != SpaceAdvice();
    if (advises) inner.kind |= advice_bit;
    if (retention.from != 0) inner.kind |= retention_bit;
    if (incomplete) inner.kind |= incomplete_bit;
    io(id, fixed_width(inner.kind));
    if (advises) io(advice);
    if (retention.from != 0) io(retention);
    io(inner.meta, inner.attachment_size());
    for (SharedBytes& piece : inner.attachment) message.attachment.push_back(std::move(piece));
  }
  return message;
}

std::optional<PacketBundle> read_bundle(NodeId from, NodeId to, const Message& message) {
  FieldDecoder<> io(message.meta);
  const SharedBytes data = whole_attachment(message);
  PacketBundle bundle;
  unsigned sender = 0;
  io(format_byte(shard_wire_version), at_most(sender, sender_is_full));
  bundle.declines = sender >= sender_declines;
  bundle.full = sender == sender_is_full;
  std::size_t offset = 0;
  while (!io.done()) {
    ShardId id;
    Message inner;
    SpaceAdvice advice;
    RetentionAdvice retention;
    std::size_t size = 0;
    io(id, fixed_width(inner.kind));
    if ((inner.kind & advice_bit) != 0) {
      inner.kind ^= advice_bit;
      io(advice);
    }
    if ((inner.kind & retention_bit) != 0) {
      inner.kind ^= retention_bit;
      io(retention);
    }
    const bool incomplete = (inner.kind & incomplete_bit) != 0;
    if (incomplete) inner.kind ^= incomplete_bit;
    io(inner.meta, at_most(size, data.size() - offset));
    if (!io.ok()) return std::nullopt;
    if (size > 0) inner.attachment.push_back(data.part(offset, size));
    offset += size;
    std::optional<raft::Packet> packet = raft::decode_packet(from, to, inner);
    // A snapshot is valid only at the end of its stream.
    if (!packet || packet->kind == raft::PacketKind::install_snapshot) return std::nullopt;
    bundle.packets.push_back({id, std::move(*packet), advice, retention, incomplete});
  }
  return bundle;
}

Message to_message(const ShardCall& call) {
  return shard_message(ShardMessage::call, call.request, call.id);
}

std::optional<ShardCall> read_call(const Message& message) {
  ShardId id;
  if (!read_meta(message, id)) return std::nullopt;
  return ShardCall{id, whole_attachment(message)};
}

Message to_message(const StreamChunk& chunk) {
  return shard_message(ShardMessage::chunk, chunk.rows, chunk);
}

std::optional<StreamChunk> read_chunk(const Message& message) {
  StreamChunk chunk;
  if (!read_meta(message, chunk)) return std::nullopt;
  chunk.rows = whole_attachment(message);
  return chunk;
}

Message to_message(const MissedEntries& entries) {
  Message inner = raft::encode_packet(entries.append);
  Message message = shard_message(ShardMessage::entries, {}, entries.id, inner.meta);
  message.attachment = std::move(inner.attachment);
  return message;
}

std::optional<MissedEntries> read_missed_entries(NodeId from, NodeId to, const Message& message) {
  ShardId id;
  Message inner;
  if (!read_meta(message, id, inner.meta)) return std::nullopt;
  inner.kind = static_cast<std::uint16_t>(raft::PacketKind::append);
  inner.attachment = message.attachment;
  std::optional<raft::Packet> append = raft::decode_packet(from, to, inner);
  if (!append) return std::nullopt;
  return MissedEntries{id, std::move(*append)};
}

std::string encode_log_extent(const LogExtent& extent) { return encode_fields(extent); }

std::optional<LogExtent> decode_log_extent(std::string_view bytes) {
  LogExtent extent;
  if (!decode_fields(bytes, extent)) return std::nullopt;
  return extent;
}

Message to_message(const RowRequest& request) {
  return shard_message(ShardMessage::row, {}, request.id, request.key);
}

std::optional<RowRequest> read_row_request(const Message& message) {
  RowRequest request;
  if (!read_meta(message, request.id, request.key)) return std::nullopt;
  return request;
}

Message to_message(const EpochBarrier& barrier) {
  return shard_message(ShardMessage::barrier, {}, barrier);
}

std::optional<EpochBarrier> read_barrier(const Message& message) {
  EpochBarrier barrier;
  if (!read_meta(message, barrier)) return std::nullopt;
  return barrier;
}

Message survey_message(Era bucket) { return shard_message(ShardMessage::survey, {}, bucket); }

std::optional<Era> read_survey_request(const Message& message) {
  Era bucket = 0;
  if (!read_meta(message, at_most(bucket, cluster::era_max))) return std::nullopt;
  return bucket;
}

std::string encode_surveys(const std::vector<ReplicaSurvey>& surveys) {
  return encode_fields(until_end(surveys, cluster::shards_max));
}

std::optional<std::vector<ReplicaSurvey>> decode_surveys(std::string_view bytes) {
  std::vector<ReplicaSurvey> surveys;
  if (!decode_fields(bytes, until_end(surveys, cluster::shards_max))) return std::nullopt;
  return surveys;
}

// The meta has an error code, or 0 if the attachment is the result.
Message to_message(const ShardReply& reply) {
  if (reply.result) return shard_message(ShardMessage::reply, *reply.result, 0);
  const Error& error = reply.result.error();
  return shard_message(ShardMessage::reply, {}, error.code, reply.leader, error.message);
}

ShardReply read_reply(const Result<Message>& message) {
  if (!message) return {message.error()};
  FieldDecoder<> io(message->meta);
  ErrorCode code{};
  io(format_byte(shard_wire_version), at_most(code, ErrorCode::not_leader));
  ShardReply reply{whole_attachment(*message)};
  if (code != ErrorCode{}) {
    Error error{code, {}};
    io(reply.leader, error.message);
    reply.result = std::move(error);
  }
  if (!has_kind(*message, ShardMessage::reply) || !io.done())
    return {Error{ErrorCode::connection_lost, "a peer sent a malformed reply about a shard"}};
  return reply;
}

}  // namespace ouro::strong
