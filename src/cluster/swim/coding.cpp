#include "cluster/swim/coding.hpp"

#include "base/fields.hpp"

#include <bit>
#include <type_traits>

namespace ouro::cluster::swim {
namespace {

constexpr std::uint8_t version = 1;
constexpr std::size_t records_max = 1024;

std::size_t varint_size(std::uint64_t value) {
  return (static_cast<std::size_t>(std::bit_width(value | 1)) + 6) / 7;
}

// Without the size in front.
std::size_t body_size(const Record& record) {
  std::size_t size =
      varint_size(to_integer(record.id)) + 1 + varint_size(boot_of(record.incarnation)) +
      varint_size(record.incarnation & UINT32_MAX) + varint_size(record.report.version) + 1 +
      varint_size(record.report.epoch) + 8 + 1;
  for (const NodeId node : record.accusers) size += varint_size(to_integer(node));
  return size;
}

}  // namespace

void fields(auto& io, Record& v) {
  Boot boot = boot_of(v.incarnation);
  auto refutations = static_cast<std::uint32_t>(v.incarnation);
  auto count = static_cast<std::uint8_t>(v.accusers.size());
  io(v.id, fixed_width(v.state), boot, refutations, v.report.version, fixed_width(v.report.health),
     v.report.epoch, fixed_width(v.report.run), fixed_width(count));
  for (unsigned i = 0; i < count; ++i) {
    NodeId accuser = io.decoding ? NodeId{} : v.accusers.begin()[i];
    io(accuser);
    if (io.decoding) io.require(v.accusers.add(accuser));
  }
  if (io.decoding) v.incarnation = first_incarnation(boot) + refutations;
  io.require(v.id != NodeId{} && v.state <= State::dead &&
             (count == 0 || v.state == State::suspect));
}

void fields(auto& io, Packet& v) {
  // Each record has its size in front, so that a later build can add fields to it.
  const auto sized = [&io]<class R>(R& record) {
    std::string bytes = io.decoding ? std::string() : encode_fields(record);
    io(bytes);
    if constexpr (!std::is_const_v<R>) io.require(decode_fields<Syntax::extensible>(bytes, record));
  };
  io(format_byte(version), fixed_width(v.sequence), v.target,
     sequence_of(v.records, records_max, sized));
}

std::size_t encoded_size(const Record& record) {
  const std::size_t body = body_size(record);
  return varint_size(body) + body;
}

std::string encode(const Packet& packet) { return encode_fields(packet); }

Result<Packet> decode(std::uint16_t kind, std::string_view bytes) {
  if (kind < static_cast<std::uint16_t>(PacketKind::ping) ||
      kind > static_cast<std::uint16_t>(PacketKind::gossip))
    return Error{ErrorCode::unsupported,
                 "message kind " + std::to_string(kind) + " is not a liveness message"};
  Packet packet;
  packet.kind = static_cast<PacketKind>(kind);
  Reader reader(bytes);
  if (const auto found = reader.fixed<std::uint8_t>(); reader.ok() && found != version)
    return Error{ErrorCode::unsupported, "liveness messages of version " + std::to_string(found) +
                                             "; this build supports version 1"};
  if (!decode_fields(bytes, packet))
    return Error{ErrorCode::corruption,
                 "a liveness message of kind " + std::to_string(kind) + " is malformed"};
  return packet;
}

}  // namespace ouro::cluster::swim
