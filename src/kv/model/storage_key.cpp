#include "kv/model/storage_key.hpp"

#include "base/coding.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/request.hpp"

#include <limits>

namespace ouro::kv {

namespace {

constexpr char clock_tag = 'c';
constexpr char rest_tag = 'r';
constexpr char stream_tag = 't';
constexpr char drop_tag = 'd';
constexpr char stamp_tag = 'h';
constexpr char halved_tag = 'w';
constexpr char inherited_tag = 'p';
constexpr char unverified_tag = 'u';

void put_arc(std::string& out, ArcId arc) {
  out.push_back(static_cast<char>(arc_kind(arc)));
  put_big32(out, arc_number(arc));
}

std::optional<ArcId> read_arc(Reader& reader) {
  const auto kind = reader.fixed<std::uint8_t>();
  return arc_id(kind, reader.big32());
}

Error malformed(std::string_view table) {
  return {ErrorCode::corruption, "table " + std::string(table) +
                                     ": a key is malformed; run ouro engine verify on this node"};
}

std::string arc_key(char tag, ArcId arc) {
  std::string bytes(1, tag);
  put_arc(bytes, arc);
  return bytes;
}

Result<ArcId> parse_arc_key(char expected, std::string_view bytes) {
  Reader reader(bytes);
  const auto tag = reader.fixed<char>();
  const std::optional<ArcId> arc = read_arc(reader);
  if (!reader.finished() || tag != expected || !arc) return malformed("clocks");
  return *arc;
}

constexpr unsigned n_bits = 3;
constexpr unsigned arc_bits = 16;
constexpr unsigned layout_birth_bits = 9;
static_assert(cluster::layout_births_max + 1 == 1u << layout_birth_bits &&
              cluster::layouts_max + 1 + cluster::region_id_max < 1u << (16 - layout_birth_bits));
static_assert(ring::arc_count_max == 1u << arc_bits && cluster::own_families_from == 1u << n_bits);

}  // namespace

std::uint8_t arc_kind(ArcId arc) {
  return static_cast<std::uint8_t>(arc.bits << n_bits | arc.n % cluster::own_families_from);
}

std::uint32_t arc_number(ArcId arc) {
  const unsigned upper = cluster::layout_of(arc.n) << layout_birth_bits | cluster::birth_of(arc.n);
  return upper << arc_bits | arc.arc;
}

std::optional<ArcId> arc_id(std::uint8_t kind, std::uint32_t number) {
  const std::uint32_t arc_count = std::uint32_t{1} << (kind >> n_bits);
  const ring::Arc arc = number & (ring::arc_count_max - 1);
  if (arc_count > ring::arc_count_max || arc >= arc_count) return std::nullopt;
  const unsigned n = kind & ((1u << n_bits) - 1);
  const unsigned upper = number >> arc_bits;
  if (n != 0) return ArcId{arc, cluster::own_family(upper, n), arc_count};
  const unsigned parent = cluster::layout_family(upper >> layout_birth_bits);
  return ArcId{arc, cluster::own_family(upper & cluster::layout_births_max, parent), arc_count};
}

std::string data_key_prefix(ring::Token token, std::string_view bucket, std::uint64_t generation) {
  return data_key({token, bucket, generation, {}});
}

std::string data_key(const DataKey& parts) {
  constexpr std::size_t numbers_size_max = 20;
  std::string bytes;
  bytes.reserve(numbers_size_max + parts.bucket.size() + parts.key.size());
  put_big64(bytes, parts.token);
  put_sized(bytes, parts.bucket);
  put_varint(bytes, parts.generation);
  bytes.append(parts.key);
  return bytes;
}

Result<DataKey> parse_data_key(std::string_view bytes) {
  Reader reader(bytes);
  StrictReader strict(reader);
  DataKey parts;
  parts.token = reader.big64();
  parts.bucket = strict.text(bucket_size_max);
  parts.generation = strict.number(std::numeric_limits<std::uint64_t>::max());
  parts.key = reader.rest();
  if (!strict.ok() || parts.bucket.empty() || parts.key.empty()) return malformed("data");
  return parts;
}

std::string clock_prefix() { return std::string(1, clock_tag); }
std::string stream_prefix() { return std::string(1, stream_tag); }
std::string drop_prefix() { return std::string(1, drop_tag); }
std::string halved_prefix() { return std::string(1, halved_tag); }

std::string unverified_prefix() { return std::string(1, unverified_tag); }
std::string unverified_key(std::string_view data_key) {
  return unverified_prefix().append(data_key);
}

std::string stamp_prefix() { return std::string(1, stamp_tag); }

std::string stamp_key(std::size_t loop) {
  std::string bytes = stamp_prefix();
  put_big32(bytes, static_cast<std::uint32_t>(loop));
  return bytes;
}

std::string clock_key(ArcId arc) { return arc_key(clock_tag, arc); }
std::string stream_key(ArcId arc) { return arc_key(stream_tag, arc); }
std::string drop_key(ArcId arc) { return arc_key(drop_tag, arc); }
std::string halved_key(ArcId arc) { return arc_key(halved_tag, arc); }

Result<ArcId> parse_clock_key(std::string_view bytes) { return parse_arc_key(clock_tag, bytes); }
Result<ArcId> parse_stream_key(std::string_view bytes) { return parse_arc_key(stream_tag, bytes); }
Result<ArcId> parse_drop_key(std::string_view bytes) { return parse_arc_key(drop_tag, bytes); }
Result<ArcId> parse_halved_key(std::string_view bytes) { return parse_arc_key(halved_tag, bytes); }

std::string inherited_key(ArcId arc) { return arc_key(inherited_tag, arc); }
std::string inherited_prefix() { return std::string(1, inherited_tag); }
Result<ArcId> parse_inherited_key(std::string_view bytes) {
  return parse_arc_key(inherited_tag, bytes);
}

std::string rest_prefix(ArcId arc) {
  std::string bytes(1, rest_tag);
  put_arc(bytes, arc);
  return bytes;
}

std::string rest_key(ArcId arc, std::string_view data_key) {
  return rest_prefix(arc).append(data_key);
}

Result<std::string_view> parse_rest_key(std::string_view bytes) {
  Reader reader(bytes);
  const auto tag = reader.fixed<char>();
  const std::optional<ArcId> arc = read_arc(reader);
  if (!reader.ok() || tag != rest_tag || !arc || reader.rest().empty()) return malformed("clocks");
  return reader.rest();
}

std::string change_prefix(ArcId arc) {
  std::string bytes;
  put_arc(bytes, arc);
  return bytes;
}

std::string change_key(ArcId arc, const Dot& dot) {
  std::string bytes = change_prefix(arc);
  put_big32(bytes, to_integer(dot.actor.node));
  put_big32(bytes, dot.actor.boot);
  put_big64(bytes, dot.counter);
  return bytes;
}

Result<ChangeKey> parse_change_key(std::string_view bytes) {
  Reader reader(bytes);
  ChangeKey key;
  const std::optional<ArcId> arc = read_arc(reader);
  key.arc = arc.value_or(ArcId());
  key.dot.actor.node = NodeId(reader.big32());
  key.dot.actor.boot = reader.big32();
  key.dot.counter = reader.big64();
  if (!reader.finished() || !arc || !well_formed(key.dot)) return malformed("changes");
  return key;
}

std::string prefix_end(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (!prefix.empty()) ++prefix.back();
  return prefix;
}

}  // namespace ouro::kv
