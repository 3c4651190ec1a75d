#include "cluster/cluster_wire.hpp"

#include "base/fields.hpp"
#include "cluster/state/command_codec.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr std::uint8_t wire_format = 1;
constexpr std::size_t members_max = StateLimits::members;

Error damaged() {
  return {ErrorCode::corruption, "cannot decode a node's response about the cluster"};
}

// An answer begins with the format and the code of an error, 0 if there is none.
template <class T>
Message encode_answer(MessageKind kind, const Result<T>& answer) {
  const ErrorCode code = answer ? ErrorCode{} : answer.error().code;
  const std::string rest = answer ? encode_fields(*answer) : encode_fields(answer.error().message);
  return make_message(kind, encode_fields(format_byte(wire_format), fixed_width(code)) + rest);
}

template <class T>
Result<T> decode_answer(MessageKind kind, const Message& message) {
  if (!has_kind(message, kind) || message.meta.empty()) return damaged();
  FieldDecoder<> io(message.meta);
  io(format_byte(wire_format));
  if (!io.ok()) return Error{ErrorCode::unsupported, "a node responded in a newer format"};
  Error error{};
  T value;
  io(fixed_width(error.code));
  if (error.code == ErrorCode{})
    io(value);
  else
    io(error.message);
  if (!io.done()) return damaged();
  if (error.code == ErrorCode{}) return value;
  if (name(error.code) == "unknown") error.code = ErrorCode::closed;
  return error;
}

template <MessageKind kind, class T>
Message write_described(const T& value) {
  return make_message(kind, encode_fields(value));
}

template <MessageKind kind, class T>
Message write_or_refuse(const Result<T>& response) {
  return response ? write_described<kind>(*response) : refused_message();
}

template <MessageKind kind, class T>
Result<T> read_described(const Message& message) {
  T value{};
  if (!has_kind(message, kind) || !decode_fields(message.meta, value)) return damaged();
  return value;
}

template <MessageKind kind, class T>
constexpr MessageCodec<T, T> request_codec() {
  return {kind, &write_described<kind, T>, &read_described<kind, T>};
}

/// For a response that has no room for an error.
template <MessageKind kind, class T>
constexpr MessageCodec<Result<T>, T> response_codec() {
  return {kind, &write_or_refuse<kind, T>, &read_described<kind, T>};
}

}  // namespace

void fields(auto& io, Applied& v) {
  io(fixed_width(v.epoch), fixed_width(v.changed), fixed_width(v.node), fixed_width(v.change_ended),
     v.what);
}
void fields(auto& io, Welcome& v) {
  const auto address = [&io](auto& peer) {
    io(fixed_width(peer.node), peer.host, fixed_width(peer.port));
  };
  io(fixed_width(v.cluster), fixed_width(v.hash_seed), fixed_width(v.node),
     sequence_of(v.members, members_max, address), fixed_width(v.next_node),
     sequence_of(v.begun, members_max, fixed_width));
  if (io.trailing(v.founding != 0)) io(fixed_width(v.founding));
}
void fields(auto& io, LogEnd& v) { io(v.epoch, v.term, v.index, v.has_leader); }
void fields(auto& io, SurveyRequest& v) {
  if (io.trailing(!v.survivors.empty())) io(at_most(v.survivors, members_max));
}
void fields(auto& io, TakeoverRequest& v) {
  io(v.surveyed);
  if (io.trailing(!v.lost.empty())) io(at_most(v.lost, members_max));
}
void fields(auto& io, ProcessName& v) {
  io(format_byte(wire_format), fixed_width(v.node), fixed_width(v.run));
}
void fields(auto& /*io*/, WhoRequest& /*v*/) {}
void fields(auto& io, ReachRequest& v) { io(format_byte(wire_format), fixed_width(v.epoch)); }
void fields(auto& io, ReachedEpoch& v) { io(format_byte(wire_format), fixed_width(v.epoch)); }

const Rpc<SurveyRequest, LogEnd> SurveyRequest::rpc{
    request_codec<MessageKind::survey_log, SurveyRequest>(),
    response_codec<MessageKind::log_end, LogEnd>()};
const Rpc<TakeoverRequest, Applied> TakeoverRequest::rpc{
    request_codec<MessageKind::take_over, TakeoverRequest>(),
    {MessageKind::outcome, encode_outcome, decode_outcome}};
const Rpc<WhoRequest, ProcessName> WhoRequest::rpc{request_codec<MessageKind::who, WhoRequest>(),
                                                   response_codec<MessageKind::me, ProcessName>()};
const Rpc<ReachRequest, ReachedEpoch> ReachRequest::rpc{
    request_codec<MessageKind::reach, ReachRequest>(),
    response_codec<MessageKind::reached, ReachedEpoch>()};

Message encode_request(MessageKind kind, const Command& command) {
  return make_message(kind, encode_command(command));
}

Message refused_message() { return make_message(MessageKind::refused, {}); }

Message encode_outcome(const Result<Applied>& outcome) {
  return encode_answer(MessageKind::outcome, outcome);
}

Message encode_welcome(const Result<Welcome>& welcome) {
  return encode_answer(MessageKind::welcome, welcome);
}

Result<Command> decode_request(const Message& message) { return decode_command(message.meta); }

Result<Applied> decode_outcome(const Message& message) {
  return decode_answer<Applied>(MessageKind::outcome, message);
}

Result<Welcome> decode_welcome(const Message& message) {
  return decode_answer<Welcome>(MessageKind::welcome, message);
}

Message encode_epoch(MessageKind kind, Epoch epoch) {
  return make_message(kind, encode_fields(format_byte(wire_format), fixed_width(epoch)));
}

Result<Epoch> decode_epoch(MessageKind kind, const Message& message) {
  Epoch epoch = 0;
  if (!has_kind(message, kind) ||
      !decode_fields(message.meta, format_byte(wire_format), fixed_width(epoch)))
    return damaged();
  return epoch;
}

}  // namespace ouro::cluster
