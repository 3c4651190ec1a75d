#include "kv/repair/scrub_sums.hpp"

#include "base/hash.hpp"
#include "kv/model/object.hpp"
#include "kv/model/shown.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/wire_parts.hpp"

#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

using namespace wire_parts;

/// Clocks of nodes may differ by minutes, and compactions drop what expired when they come by.
constexpr WallTime expiry_margin = WallTime{3600} * 1'000'000;
constexpr std::size_t key_bytes_max = 64 * 1024;

/// Which 1/256 of the arc a token lies in.
std::size_t leaf_of(ring::Token token, ArcId arc) { return (token << arc.bits) >> 56; }

/// Of all that the record says. Left out is what owners learn and drop each at its own moment: dots
/// known dead, remains, and values whose time is over, by the rule by which they are dropped.
std::uint64_t hash_of(std::string_view key, Object object, cluster::Conflicts conflicts,
                      WallTime as_of) {
  drop_expired(object, conflicts, as_of + expiry_margin);
  std::erase_if(object.live, [](const Sibling& sibling) { return sibling.removed; });
  if (object.live.empty()) return 0;
  object.rest = DotSet();
  std::uint64_t hash = hash64(key);
  for (const SharedBytes& piece : encode_record(object)) hash = hash64(piece.view(), hash);
  return hash;
}

void spoil(Object& object) {
  for (Sibling& sibling : object.live) sibling.value = SharedBytes(std::string("spoilt"));
}

}  // namespace

engine::Range leaf_range(ArcId arc, std::size_t leaf) {
  engine::Range range = arc_range(arc);
  const int leaf_bits = arc.bits + 8;
  const ring::Token first =
      ring::first_token(arc.arc, arc.arc_count()) + (ring::Token{leaf} << (64 - leaf_bits));
  range.start.clear();
  put_big64(range.start, first);
  if (leaf == Sums::leaves_max - 1) return range;
  range.end.clear();
  put_big64(range.end, first + (ring::Token{1} << (64 - leaf_bits)));
  return range;
}

Result<SumsStep> add_sums(const ArcSnapshot& at, const SumsOrder& order, SumsStep step,
                          const ScanLimits& limits) {
  engine::Range range = order.keys.value_or(arc_range(order.arc));
  if (step.next > range.start) range.start = step.next;
  step.next.clear();
  step.bytes = 0;
  engine::ReadOptions options;
  options.snapshot = at.snapshot.get();
  options.fill_cache = false;  // a cached block would hide a corrupt one on the disk
  const auto rows = at.db->scan(data_table, std::move(range), options);
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (step.listed >= limits.bytes) {
      step.sums.next = rows->key();
      break;
    }
    if (step.bytes >= limits.visited_bytes) {
      step.next = rows->key();
      break;
    }
    step.bytes += rows->key().size() + rows->value().size();
    const Result<DataKey> key = parse_data_key(rows->key());
    if (!key) return key.error();
    const cluster::BucketProperties& bucket = at.view->bucket(key->bucket);
    // What a dropped bucket left is removed at each node's own pace.
    if (bucket.generation != key->generation) continue;
    const auto other = step.others.find(bucket.family());
    if (other == step.others.end() && bucket.family() != at.arc.n) continue;
    Sums& sums = other == step.others.end() ? step.sums : other->second;
    Result<Object> object = decode_record(SharedBytes(nullptr, rows->value()));
    if (!object) return object.error();
    if (!object->rest.empty()) sums.settled = false;
    if (rows->key() == order.spoilt) spoil(*object);
    const std::uint64_t hash =
        hash_of(rows->key(), std::move(*object), bucket.conflicts, order.as_of);
    sums.leaves[leaf_of(key->token, order.arc)] += hash;
    if (!order.keys || hash == 0) continue;
    step.sums.keys.emplace(rows->key(), hash);
    step.listed += rows->key().size() + sizeof hash;
  }
  if (const Status status = rows->status(); !status) return status.error();
  return step;
}

void fields(auto& io, SumsOrder& v) {
  io(v.arc, fixed_width(v.as_of));
  if (!io.trailing(v.keys.has_value())) return;
  if (io.decoding) v.keys.emplace();
  io(at_most(v.keys->start, key_bytes_max), at_most(v.keys->end, key_bytes_max));
}
void fields(auto& io, Sums& v) {
  std::uint8_t settled = v.settled ? 1 : 0;
  io(fixed_width(v.clock), fixed_width(settled), fixed_width(v.leaves));
  if (io.decoding) v.settled = settled == 1;
}
void attachment_fields(auto& io, Sums& v) {
  if (!io.trailing(!v.keys.empty())) return;
  std::vector<std::pair<std::string, std::uint64_t>> keys(v.keys.begin(), v.keys.end());
  io(at_most(v.next, key_bytes_max), until_end(keys, input_limited, [&io](auto& key) {
       io(at_most(key.first, key_bytes_max), fixed_width(key.second));
     }));
  if (io.decoding)
    for (auto& [key, hash] : keys) v.keys[std::move(key)] = hash;
}

constinit const Rpc<SumsOrder, Sums> SumsOrder::rpc{
    canonical_codec<SumsKind::sums>, canonical_codec<SumsKind::sums_reply>, IfMalformed::refuse};

}  // namespace ouro::kv
