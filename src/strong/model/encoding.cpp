#include "strong/model/encoding.hpp"

#include "base/fields.hpp"
#include "strong/model/fields.hpp"
#include "strong/model/plan.hpp"
#include "strong/throttle.hpp"

#include <array>
#include <type_traits>
#include <utility>

namespace ouro::strong {
namespace {

/// What precedes a value in the formats from 1 on.
using FormatMarks = std::array<std::string_view, stamped_format>;
/// A row in format 1 begins with a varint, which is never padded like these marks.
constexpr FormatMarks row_marks{"", std::string_view("\x80\x00", 2),
                                std::string_view("\x83\x00", 2)};
constexpr FormatMarks message_marks{"\1", "\2", "\3"};

/// In place of a request's version: Splits follow, and then the request.
constexpr char routed_request_mark = 0x40;
/// The same, with required_tables() after the Splits.
constexpr char table_request_mark = 0x41;

unsigned format_of_row(std::string_view bytes) {
  if (bytes.size() < 2 || bytes[1] != '\0') return 1;  // most rows; see row_marks
  unsigned format = stamped_format;
  while (!bytes.starts_with(row_marks[format - 1])) --format;
  return format;
}

/// Uses the lowest format that can represent the value.
template <class T>
std::string encode_lowest_format(const T& value, const FormatMarks& marks, std::string out) {
  unsigned format = 1;
  // This only saves a pass, for the rows of every write.
  if constexpr (std::is_same_v<T, StateRow>) format = value.log.clock != 0 ? stamped_format : 1;
  if constexpr (std::is_same_v<T, EventRow>) format = value.clock != 0 ? stamped_format : 1;
  while (true) {
    FieldEncoder encoder(out.assign(marks[format - 1]), format);
    encoder(value);
    if (encoder.needed_format() == format) return out;
    format = encoder.needed_format();
  }
}

template <class T>
SharedBytes encode_versioned(const T& message) {
  std::string buffer;
  buffer.reserve(256);
  return SharedBytes(encode_lowest_format(message, message_marks, std::move(buffer)));
}

template <class T>
std::optional<T> decode_versioned(const SharedBytes& bytes) {
  FieldDecoder<> decoder(bytes);
  unsigned version = 0;
  decoder(version);
  decoder.set_format(version);
  std::optional<T> message(std::in_place);
  decoder(*message);
  if (version < 1 || version > stamped_format || !decoder.done()) message.reset();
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
  std::string buffer;
  buffer.reserve(63);  // a state row, or what precedes a value
  return encode_lowest_format(value, row_marks, std::move(buffer));
}

template <class T>
std::optional<T> from_bytes(const SharedBytes& bytes) {
  const unsigned format = format_of_row(bytes.view());
  SharedBytes rest;
  if (format > 1) rest = bytes.part(row_marks[format - 1].size());
  FieldDecoder<> decoder(format > 1 ? rest : bytes);
  decoder.set_format(format);
  std::optional<T> value(std::in_place);
  decoder(*value);
  if (!decoder.done()) value.reset();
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
template std::string to_bytes(const ValueRow&);
template std::optional<ValueRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const SplitRow&);
template std::optional<SplitRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const QueueRow&);
template std::optional<QueueRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const IndexStateRow&);
template std::optional<IndexStateRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const TablesRow&);
template std::optional<TablesRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const StreamRow&);
template std::optional<StreamRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const PinRow&);
template std::optional<PinRow> from_bytes(const SharedBytes&);
template std::string to_bytes(const Cursor&);
template std::optional<Cursor> from_bytes(const SharedBytes&);
template std::string to_bytes(const Txn&);
template std::string to_bytes(const UniqueId&);

std::uint64_t format_of_state_row(std::string_view bytes) {
  bytes.remove_prefix(row_marks[format_of_row(bytes) - 1].size());
  return Reader(bytes).varint();
}

SharedBytes encode_shard_request(const ShardRequest& request, const Splits& splits) {
  SharedBytes bytes = encode_versioned(request);
  const TableIds* const tables = required_tables(request);
  const bool has_tables = tables != nullptr && !tables->empty();
  if (splits.empty() && !has_tables) return bytes;
  std::string routed = has_tables ? table_request_mark + encode_fields(splits, *tables)
                                  : routed_request_mark + encode_fields(splits);
  routed.append(bytes.view());
  return SharedBytes(std::move(routed));
}

SharedBytes encode_shard_response(const ShardResponse& response) {
  return encode_versioned(response);
}

std::optional<ShardRequest> decode_shard_request(const SharedBytes& bytes) {
  Splits ignored;
  return decode_shard_request(bytes, ignored);
}

std::optional<ShardRequest> decode_shard_request(const SharedBytes& bytes, Splits& splits) {
  const bool has_tables = bytes.view().starts_with(table_request_mark);
  if (!has_tables && !bytes.view().starts_with(routed_request_mark))
    return decode_versioned<ShardRequest>(bytes);
  FieldDecoder<> decoder(bytes.view().substr(1));
  TableIds tables;
  decoder(splits);
  if (has_tables) decoder(at_most(tables, txn_items_max));
  if (!decoder.ok()) return std::nullopt;
  auto request =
      decode_versioned<ShardRequest>(bytes.part(bytes.size() - decoder.bytes().rest().size()));
  if (!request || !has_tables) return request;
  TableIds* const required = required_tables(*request);
  if (required == nullptr) return std::nullopt;
  *required = std::move(tables);
  return request;
}

bool is_write_request(const SharedBytes& bytes) {
  const std::optional<ShardRequest> request = decode_shard_request(bytes);
  const auto* const call = request ? std::get_if<TxnCall>(&*request) : nullptr;
  return call != nullptr && traits_of(call->txn).writes;
}

bool is_lease_request(const SharedBytes& bytes) {
  if (bytes.view().starts_with(table_request_mark)) return false;
  const bool routed = bytes.view().starts_with(routed_request_mark);
  FieldDecoder<> decoder(bytes.view().substr(routed ? 1 : 0));
  if (Splits splits; routed) decoder(splits);
  unsigned version = 0, kind = 0;
  decoder(version, kind);
  static const std::size_t first = ShardRequest(GrantCall()).index();
  static const std::size_t last = ShardRequest(UnlockCall()).index();
  return decoder.ok() && kind >= first && kind <= last;
}

ShardResponse decode_shard_response(const Result<SharedBytes>& result) {
  if (!result) return failure_of_call(result.error());
  std::optional<ShardResponse> response = decode_versioned<ShardResponse>(*result);
  if (!response) return failure_of_call({ErrorCode::corruption, "its message is malformed"});
  return std::move(*response);
}

}  // namespace ouro::strong
