#include "strong/host/shard_wire.hpp"

#include "base/coding.hpp"
#include "raft/format.hpp"
#include "raft/wire.hpp"

#include <limits>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::uint8_t shard_wire_version = 1;
/// Set in the kind of a packet that is followed by a SpaceAdvice.
constexpr std::uint16_t advice_bit = 0x8000;
constexpr unsigned sender_declines = 1, sender_is_full = 2;

Message begin_message(ShardMessage kind, const SharedBytes& attachment = {}) {
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  message.parks = is_parked_shard_message(message.kind);
  put_fixed(message.meta, shard_wire_version);
  if (!attachment.empty()) message.attachment.push_back(attachment);
  return message;
}

/// A reader behind the version. It is bad if the version is unknown.
Reader open_message(const Message& message) {
  Reader reader(message.meta);
  if (reader.fixed<std::uint8_t>() != shard_wire_version) reader.bytes(message.meta.size() + 1);
  return reader;
}

SharedBytes whole_attachment(const Message& message) {
  if (message.attachment.size() == 1) return message.attachment.front();
  if (message.attachment.empty()) return {};
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes.append(piece.view());
  return SharedBytes(std::move(bytes));
}

void put_shard_id(std::string& out, ShardId id) {
  put_varint(out, id.bucket);
  put_varint(out, id.shard);
}

Era read_era(Reader& reader) { return static_cast<Era>(reader.varint_up_to(cluster::era_max)); }

unsigned read_shard_number(Reader& reader) {
  return static_cast<unsigned>(reader.varint_up_to(cluster::shards_max - 1));
}

ShardId read_shard_id(Reader& reader) {
  const Era bucket = read_era(reader);
  return {bucket, read_shard_number(reader)};
}

void put_flag(std::string& out, bool flag) { put_varint(out, flag ? 1 : 0); }
bool read_flag(Reader& reader) { return reader.varint_up_to(1) == 1; }

}  // namespace

Message to_message(const PacketBundle& bundle) {
  Message message = begin_message(ShardMessage::packets);
  put_varint(message.meta, bundle.full ? sender_is_full : bundle.declines ? sender_declines : 0);
  for (const auto& [id, packet, advice] : bundle.packets) {
    Message inner = raft::encode_packet(packet);
    put_shard_id(message.meta, id);
    const bool advises = advice != SpaceAdvice();
    put_fixed(message.meta, static_cast<std::uint16_t>(inner.kind | (advises ? advice_bit : 0)));
    if (advises) {
      put_flag(message.meta, advice.only_shrinks);
      put_varint(message.meta, advice.leader_bytes ? *advice.leader_bytes + 1 : 0);
    }
    put_sized(message.meta, inner.meta);
    put_varint(message.meta, inner.attachment_size());
    for (SharedBytes& piece : inner.attachment) message.attachment.push_back(std::move(piece));
  }
  return message;
}

std::optional<PacketBundle> read_bundle(NodeId from, NodeId to, const Message& message) {
  Reader reader = open_message(message);
  const SharedBytes data = whole_attachment(message);
  PacketBundle bundle;
  const std::uint64_t sender = reader.varint_up_to(sender_is_full);
  bundle.declines = sender >= sender_declines;
  bundle.full = sender == sender_is_full;
  std::size_t offset = 0;
  while (!reader.finished()) {
    const ShardId id = read_shard_id(reader);
    Message inner;
    inner.kind = reader.fixed<std::uint16_t>();
    SpaceAdvice advice;
    if ((inner.kind & advice_bit) != 0) {
      inner.kind ^= advice_bit;
      advice.only_shrinks = read_flag(reader);
      if (const std::uint64_t bytes = reader.varint(); bytes > 0) advice.leader_bytes = bytes - 1;
    }
    inner.meta = reader.sized();
    const std::size_t size = reader.varint_up_to(data.size() - offset);
    if (!reader.ok()) return std::nullopt;
    if (size > 0) inner.attachment.push_back(data.part(offset, size));
    offset += size;
    std::optional<raft::Packet> packet = raft::decode_packet(from, to, inner);
    // A snapshot is valid only at the end of its stream.
    if (!packet || packet->kind == raft::PacketKind::install_snapshot) return std::nullopt;
    bundle.packets.push_back({id, std::move(*packet), advice});
  }
  return bundle;
}

Message to_message(const ShardCall& call) {
  Message message = begin_message(ShardMessage::call, call.request);
  put_shard_id(message.meta, call.id);
  return message;
}

std::optional<ShardCall> read_call(const Message& message) {
  Reader reader = open_message(message);
  const ShardId id = read_shard_id(reader);
  if (!reader.finished()) return std::nullopt;
  return ShardCall{id, whole_attachment(message)};
}

Message to_message(const StreamChunk& chunk) {
  Message message = begin_message(ShardMessage::chunk, chunk.rows);
  put_shard_id(message.meta, chunk.id);
  put_varint(message.meta, chunk.group);
  put_varint(message.meta, chunk.term);
  put_fixed(message.meta, chunk.stream);
  put_varint(message.meta, chunk.sequence);
  put_sized(message.meta, chunk.end ? encode_applied_state(*chunk.end) : std::string());
  return message;
}

std::optional<StreamChunk> read_chunk(const Message& message) {
  Reader reader = open_message(message);
  StreamChunk chunk;
  chunk.id = read_shard_id(reader);
  chunk.group = read_era(reader);
  chunk.term = reader.varint_up_to(raft::number_max);
  chunk.stream = reader.fixed<std::uint64_t>();
  chunk.sequence = reader.varint();
  const std::string_view end = reader.sized();
  if (!reader.finished()) return std::nullopt;
  if (!end.empty()) {
    Result<AppliedState> state = decode_applied_state(end);
    if (!state || state->index == 0 || state->term == 0 || state->configuration.voters.empty())
      return std::nullopt;
    chunk.end = std::move(*state);
  }
  chunk.rows = whole_attachment(message);
  return chunk;
}

Message to_message(const EpochBarrier& barrier) {
  Message message = begin_message(ShardMessage::barrier);
  put_varint(message.meta, barrier.epoch);
  put_flag(message.meta, barrier.drain);
  return message;
}

std::optional<EpochBarrier> read_barrier(const Message& message) {
  Reader reader = open_message(message);
  EpochBarrier barrier;
  barrier.epoch = reader.varint();
  barrier.drain = read_flag(reader);
  return reader.finished() ? std::optional(barrier) : std::nullopt;
}

Message survey_message(Era bucket) {
  Message message = begin_message(ShardMessage::survey);
  put_varint(message.meta, bucket);
  return message;
}

std::optional<Era> read_survey_request(const Message& message) {
  Reader reader = open_message(message);
  const Era bucket = read_era(reader);
  return reader.finished() ? std::optional(bucket) : std::nullopt;
}

std::string encode_surveys(const std::vector<ReplicaSurvey>& surveys) {
  std::string out;
  for (const ReplicaSurvey& survey : surveys) {
    put_varint(out, survey.shard);
    put_varint(out, survey.group);
    for (const bool flag : {survey.serves, survey.forgot, survey.intact}) put_flag(out, flag);
    for (const std::uint64_t number : {survey.term, survey.last_term, survey.last, survey.prepared,
                                       survey.bytes ? *survey.bytes + 1 : 0})
      put_varint(out, number);
    put_sized(out, raft::encode_configuration(survey.configuration));
  }
  return out;
}

std::optional<std::vector<ReplicaSurvey>> decode_surveys(std::string_view bytes) {
  std::vector<ReplicaSurvey> surveys;
  Reader reader(bytes);
  while (!reader.finished()) {
    ReplicaSurvey& survey = surveys.emplace_back();
    survey.shard = read_shard_number(reader);
    survey.group = read_era(reader);
    for (bool* flag : {&survey.serves, &survey.forgot, &survey.intact}) *flag = read_flag(reader);
    for (std::uint64_t* number : {&survey.term, &survey.last_term, &survey.last, &survey.prepared})
      *number = reader.varint();
    if (const std::uint64_t size = reader.varint(); size > 0) survey.bytes = size - 1;
    auto configuration = raft::decode_configuration(reader.sized());
    if (!reader.ok() || !configuration || surveys.size() > cluster::shards_max) return std::nullopt;
    survey.configuration = std::move(*configuration);
  }
  return surveys;
}

Message to_message(const ShardReply& reply) {
  Message message =
      begin_message(ShardMessage::reply, reply.result ? *reply.result : SharedBytes());
  put_varint(message.meta, reply.result ? 0 : static_cast<unsigned>(reply.result.error().code));
  if (!reply.result) {
    put_varint(message.meta, to_integer(reply.leader));
    put_sized(message.meta, reply.result.error().message);
  }
  return message;
}

ShardReply read_reply(const Result<Message>& message) {
  if (!message) return {message.error()};
  Reader reader = open_message(*message);
  const std::uint64_t code = reader.varint_up_to(static_cast<unsigned>(ErrorCode::not_leader));
  ShardReply reply{whole_attachment(*message)};
  if (code != 0) {
    const std::uint64_t leader = reader.varint_up_to(std::numeric_limits<std::uint32_t>::max());
    reply.leader = NodeId{static_cast<std::uint32_t>(leader)};
    reply.result = Error{static_cast<ErrorCode>(code), std::string(reader.sized())};
  }
  if (message->kind != static_cast<std::uint16_t>(ShardMessage::reply) || !reader.finished())
    return {Error{ErrorCode::connection_lost, "a peer sent a malformed reply about a shard"}};
  return reply;
}

}  // namespace ouro::strong
