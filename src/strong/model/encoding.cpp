#include "strong/model/encoding.hpp"

#include "strong/model/codec.hpp"
#include "strong/model/fields.hpp"

#include <utility>

namespace ouro::strong {
namespace {

constexpr std::uint64_t message_format_version = 1;

template <class T>
SharedBytes encode_versioned(const T& message) {
  std::string out;
  out.reserve(256);
  FieldEncoder encoder(out);
  encoder(message_format_version, message);
  return SharedBytes(std::move(out));
}

template <class T>
std::optional<T> decode_versioned(const SharedBytes& bytes) {
  FieldDecoder decoder(bytes);
  std::uint64_t version = 0;
  std::optional<T> message(std::in_place);
  decoder(version, *message);
  if (version != message_format_version || !decoder.finished()) message.reset();
  return message;
}

Failure failure_of_call(const Error& error) {
  switch (error.code) {
    case ErrorCode::unreachable:
    case ErrorCode::not_leader:
      return {FailureCode::no_leader, error.message};
    case ErrorCode::busy:
      return {FailureCode::overloaded, error.message};
    case ErrorCode::not_found:
      return {FailureCode::not_strong, error.message};
    default:
      return {FailureCode::timeout, "no response from the shard's leader: " + error.message, true};
  }
}

}  // namespace

template <class T>
std::string to_bytes(const T& value) {
  std::string out;
  FieldEncoder encoder(out);
  encoder(value);
  return out;
}

template <class T>
std::optional<T> from_bytes(const SharedBytes& bytes) {
  FieldDecoder decoder(bytes);
  std::optional<T> value(std::in_place);
  decoder(*value);
  if (!decoder.finished()) value.reset();
  return value;
}

template std::string to_bytes(const StateRow&);
template std::optional<StateRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const KeyRow&);
template std::optional<KeyRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const ReceiptRow&);
template std::optional<ReceiptRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const HoldRow&);
template std::optional<HoldRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const DecisionRow&);
template std::optional<DecisionRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const LeaseRow&);
template std::optional<LeaseRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const PlaceRow&);
template std::optional<PlaceRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const EventRow&);
template std::optional<EventRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const Cursor&);
template std::optional<Cursor> from_bytes(const SharedBytes&);
template std::string to_bytes(const Txn&);
template std::string to_bytes(const UniqueId&);

SharedBytes encode_shard_request(const ShardRequest& request) { return encode_versioned(request); }

SharedBytes encode_shard_response(const ShardResponse& response) {
  return encode_versioned(response);
}

std::optional<ShardRequest> decode_shard_request(const SharedBytes& bytes) {
  return decode_versioned<ShardRequest>(bytes);
}

ShardResponse decode_shard_response(const Result<SharedBytes>& result) {
  if (!result) return failure_of_call(result.error());
  std::optional<ShardResponse> response = decode_versioned<ShardResponse>(*result);
  if (!response) return failure_of_call({ErrorCode::corruption, "its message is malformed"});
  return std::move(*response);
}

}  // namespace ouro::strong
