#include "kv/wire/wire_parts.hpp"

#include <limits>
#include <string_view>
#include <utility>

namespace ouro::kv::wire_parts {
namespace {

constexpr std::size_t detail_size_max = 4 * 1024;
constexpr std::uint64_t any = std::numeric_limits<std::uint64_t>::max();
constexpr auto last_error_code = static_cast<std::uint64_t>(ErrorCode::not_leader);

}  // namespace

Error malformed(const Message& message) {
  return {ErrorCode::corruption,
          "a peer's message of kind " + std::to_string(message.kind) +
              " cannot be decoded: check that both nodes run compatible versions"};
}

SharedBytes attachment_of(const Message& message) {
  return message.attachment.empty() ? SharedBytes() : message.attachment.front();
}

void attach_clock(Message& message, const DotSet& clock) {
  std::string bytes;
  clock.encode(bytes);
  message.attachment.emplace_back(std::move(bytes));
}

Result<DotSet> attached_clock(const Message& message) {
  const SharedBytes bytes = attachment_of(message);
  Reader reader(bytes.view());
  Result<DotSet> clock = DotSet::decode(reader);
  if (!clock || !reader.finished()) return malformed(message);
  return clock;
}

bool read_dots(Reader& reader, DotSet& dots) {
  Result<DotSet> read = DotSet::decode(reader);
  if (read) dots = std::move(*read);
  return read.has_value();
}

void put_arc(std::string& meta, ArcId arc) {
  meta.push_back(static_cast<char>(arc_kind(arc)));
  put_fixed(meta, arc_number(arc));
}

ArcId read_arc(Reader& reader) {
  const auto kind = reader.fixed<std::uint8_t>();
  return arc_id(kind, reader.fixed<std::uint32_t>()).value_or(ArcId());
}

std::string error_bytes(const Error& error) {
  std::string meta;
  put_varint(meta, static_cast<std::uint64_t>(error.code));
  put_sized(meta, std::string_view(error.message).substr(0, detail_size_max));
  return meta;
}

Status read_error(const Message& message, Reader& reader, StrictReader& strict) {
  const std::uint64_t code = strict.number(any);
  if (!strict.ok()) return malformed(message);
  if (code == 0) return {};
  std::string detail(strict.text(detail_size_max));
  if (!strict.ok() || !reader.finished()) return malformed(message);
  // A code of a later version still means that it failed.
  return Error{code <= last_error_code ? static_cast<ErrorCode>(code) : ErrorCode::io,
               std::move(detail)};
}

}  // namespace ouro::kv::wire_parts
