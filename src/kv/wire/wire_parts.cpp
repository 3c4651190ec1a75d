#include "kv/wire/wire_parts.hpp"
#include "kv/wire/wire.hpp"

#include <string_view>
#include <utility>

namespace ouro::kv::wire_parts {
namespace {

constexpr std::size_t detail_size_max = 4 * 1024;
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

std::string encode_status(const Status& status) {
  if (status) return encode_fields(0);
  return encode_fields(status.error().code, status.error().message.substr(0, detail_size_max));
}

Status read_status(FieldDecoder<Syntax::canonical>& io) {
  std::uint64_t code = 0;
  io(code);
  if (code == 0) return {};
  // A code of a later version still means that it failed.
  Error error{code <= last_error_code ? static_cast<ErrorCode>(code) : ErrorCode::io, {}};
  io(at_most(error.message, detail_size_max));
  return error;
}

Result<std::string_view> reply_body(std::uint16_t kind, const Message& message) {
  FieldDecoder<Syntax::canonical> io(message.meta);
  const Status status = read_status(io);
  if (message.kind != kind || !(status ? io.ok() : io.done())) return malformed(message);
  if (!status) return status.error();
  return io.bytes().rest();
}

}  // namespace ouro::kv::wire_parts

namespace ouro::kv {

Message refusal() {
  Message message;
  message.kind = static_cast<std::uint16_t>(MessageKind::refused);
  return message;
}

}  // namespace ouro::kv
