#include "kv/wire/transfer_wire.hpp"

#include "base/hash.hpp"
#include "kv/wire/wire_parts.hpp"

#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::uint64_t checksum_seed = 0x7472616e73666572;  // sets chunks apart
constexpr std::uint64_t entries_max = 65'536;
constexpr std::size_t key_bytes_max = 64 * 1024;

std::uint64_t checksum(std::string_view meta, std::string_view records) {
  return hash64(records, hash64(meta, checksum_seed));
}

/// Whether the keys ascend below the end, and the sizes add up to that of the records.
bool is_consistent(const Chunk& chunk) {
  std::uint64_t size = 0;
  const std::string* previous = nullptr;
  for (const ChunkEntry& entry : chunk.entries) {
    if (previous != nullptr && entry.data_key <= *previous) return false;
    if (!chunk.end.empty() && entry.data_key >= chunk.end) return false;
    previous = &entry.data_key;
    size += entry.size;
  }
  return size == chunk.records.size();
}

void dot_fields(auto& io, Dot& v) {
  io(v.actor.node, v.actor.boot, v.counter);
  io.require(well_formed(v));
}

}  // namespace

void fields(auto& io, Stretch& v) {
  io(at_most(v.start, key_bytes_max + 1), at_most(v.end, key_bytes_max + 1), v.clock);
  io.require(v.end.empty() || v.start < v.end);
}
void fields(auto& io, SetDigest& v) {
  io(v.count, fixed_width(v.sum));
  io.require(v.count != 0);
}
void fields(auto& io, SetSketch::Cell& v) { io(fixed_width(v.elements), fixed_width(v.checksums)); }
void fields(auto& io, OpenOrder& v) { io(v.arc, fixed_width(v.arc_count), fixed_width(v.epoch)); }
void fields(auto& io, Opened& v) {
  io(fixed_width(v.session));
  io.require(v.session != 0);
}
void fields(auto& io, RoundOrder& v) { io(v.arc, fixed_width(v.session), v.full); }
void fields(auto& io, Round& v) { io(v.full_needed); }
void fields(auto& io, ChunkOrder& v) {
  io(v.arc, fixed_width(v.session), at_most(v.start, key_bytes_max + 1));
  if (!io.trailing(v.bytes != 0)) return;
  io(v.bytes, v.filtered);
  io.require(v.bytes != 0);
  if (!io.trailing(v.archive)) return;
  io(v.archive);
  io.require(v.archive && !v.filtered);
}
void fields(auto& io, ChunkEntry& v) {
  io(at_most(v.data_key, key_bytes_max), v.names, at_most(v.size, attachment_size_max));
}
/// What follows the checksum.
void fields(auto& io, Chunk& v) {
  io(at_most(v.end, key_bytes_max + 1), at_most(v.entries, entries_max));
  if (io.trailing(v.omitted.count != 0)) io(v.omitted);
}
void fields(auto& io, SketchOrder& v) {
  io(v.arc, fixed_width(v.session), v.omitted, v.cells);
  io.require(SetSketch::is_valid_size(v.cells));
}
void fields(auto& io, LogOrder& v) {
  io(v.arc, fixed_width(v.session));
  if (io.trailing(v.after.has_value())) dot_fields(io, v.after ? *v.after : v.after.emplace());
}
void fields(auto& io, LogEntry& v) {
  dot_fields(io, v.dot);
  io(at_most(v.data_key, key_bytes_max));
}
void fields(auto& io, CloseOrder& v) { io(v.arc, fixed_width(v.session)); }

// A clock can have a million intervals, which is too large for the meta.
void attachment_fields(auto& io, Opened& v) {
  io(v.clock, until_end(v.record, 2 * (Passed::stretches_max + 1)));
}
void attachment_fields(auto& io, RoundOrder& v) { io(v.clock); }
void attachment_fields(auto& io, Round& v) { io(v.clock); }
void attachment_fields(auto& io, SetSketch& v) {
  io(at_most(v.cells, SetSketch::cells_max));
  io.require(SetSketch::is_valid_size(v.cells.size()));
}
void attachment_fields(auto& io, LogPage& v) {
  io(v.more, at_most(v.entries, entries_max));
  io.require(!v.more || !v.entries.empty());
  if (!io.trailing(!v.summary.empty())) return;
  io(v.summary);
  io.require(!v.summary.empty());
}

bool is_transfer_request(std::uint16_t kind) {
  return is_kind_of<OpenOrder, RoundOrder, ChunkOrder, SketchOrder, LogOrder, CloseOrder>(kind);
}

Result<ArcId> transfer_arc(const Message& request) {
  ArcId arc;
  const bool read = decode_fields<Syntax::extensible>(request.meta, arc);
  if (!is_transfer_request(request.kind) || !read || arc.n == 0) return malformed(request);
  return arc;
}

namespace {

Message encode_chunk_reply(const Result<Chunk>& answer) {
  if (!answer) return make_message(TransferKind::chunk_reply, encode_status(answer.error()));
  const std::string body = encode_fields(*answer);
  Message message = make_message(TransferKind::chunk_reply, encode_status({}));
  put_fixed(message.meta, checksum(body, answer->records));
  message.meta += body;
  if (!answer->records.empty()) message.attachment.push_back(answer->records);
  return message;
}

Result<Chunk> decode_chunk_reply(const Message& message) {
  const auto body = reply_body(static_cast<std::uint16_t>(TransferKind::chunk_reply), message);
  if (!body) return body.error();
  Chunk chunk;
  chunk.records = attachment_of(message);
  Reader reader(*body);
  const auto expected = reader.fixed<std::uint64_t>();
  if (!reader.ok() || expected != checksum(reader.rest(), chunk.records))
    return Error{ErrorCode::corruption, "a chunk does not match its checksum"};
  if (!decode_fields<Syntax::canonical>(reader.rest(), chunk) || !is_consistent(chunk))
    return wire_parts::malformed(message);
  return chunk;
}

}  // namespace

constinit const Rpc<OpenOrder, Opened> OpenOrder::rpc{canonical_codec<TransferKind::open>,
                                                      canonical_codec<TransferKind::open_reply>,
                                                      IfMalformed::refuse};
constinit const Rpc<RoundOrder, Round> RoundOrder::rpc{canonical_codec<TransferKind::round>,
                                                       canonical_codec<TransferKind::round_reply>,
                                                       IfMalformed::refuse};
constinit const Rpc<ChunkOrder, Chunk> ChunkOrder::rpc{
    canonical_codec<TransferKind::chunk>,
    {TransferKind::chunk_reply, encode_chunk_reply, decode_chunk_reply},
    IfMalformed::refuse};
constinit const Rpc<SketchOrder, SetSketch> SketchOrder::rpc{
    canonical_codec<TransferKind::sketch>, canonical_codec<TransferKind::sketch_reply>,
    IfMalformed::refuse};
constinit const Rpc<LogOrder, LogPage> LogOrder::rpc{canonical_codec<TransferKind::log>,
                                                     canonical_codec<TransferKind::log_reply>,
                                                     IfMalformed::refuse};
constinit const Rpc<CloseOrder, void> CloseOrder::rpc{canonical_codec<TransferKind::close>,
                                                      canonical_codec<TransferKind::close_reply>,
                                                      IfMalformed::refuse};

}  // namespace ouro::kv
