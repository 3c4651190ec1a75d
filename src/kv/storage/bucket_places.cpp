#include "kv/storage/bucket_places.hpp"

#include "base/coding.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

constexpr char place_tag = 'b';
constexpr int place_bits = 14;
static_assert(DroppedPlaces::Set().size() == 1u << place_bits);
/// A seek reads about one block.
constexpr std::size_t sweep_seek_bytes = 4096;

/// The row that says that all are there. Those of buckets are longer.
std::string all_indexed() { return std::string(1, place_tag); }
/// Its value: what "all" means. An earlier build kept no names, and wrote nothing.
constexpr std::string_view with_names = "names";

std::string prefix_of(std::string_view bucket, std::uint64_t generation) {
  std::string row(1, place_tag);
  put_sized(row, bucket);
  put_varint(row, generation);
  return row;
}

std::string row_of(std::string prefix, ring::Token token) {
  const auto place = static_cast<std::uint32_t>(token >> (64 - place_bits));
  prefix.push_back(static_cast<char>(place >> 8));
  prefix.push_back(static_cast<char>(place));
  return prefix;
}

std::uint32_t place_in(std::string_view row) {
  const auto byte = [&](std::size_t from_end) {
    return std::uint32_t{static_cast<unsigned char>(row[row.size() - from_end])};
  };
  return byte(2) << 8 | byte(1);
}

/// The data keys of a place.
engine::Range range_of(std::uint32_t place) {
  engine::Range range;
  put_big64(range.start, ring::Token{place} << (64 - place_bits));
  if (place + 1 < 1u << place_bits)
    put_big64(range.end, ring::Token{place + 1} << (64 - place_bits));
  return range;
}

bool ends_before(const std::string& end, const std::string& key) {
  return !end.empty() && end <= key;
}

/// `part` as far as it lies in `range`; the last one grows if they touch.
void add_part(std::vector<engine::Range>& parts, engine::Range part, const engine::Range& range) {
  part.start = std::max(part.start, range.start);
  if (part.end.empty() || (!range.end.empty() && range.end < part.end)) part.end = range.end;
  if (ends_before(part.end, part.start)) return;
  if (!parts.empty() && parts.back().end == part.start)
    parts.back().end = std::move(part.end);
  else
    parts.push_back(std::move(part));
}

}  // namespace

std::string place_row(std::string_view data_key) {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return {};
  return row_of(prefix_of(key->bucket, key->generation), key->token);
}

Result<std::vector<engine::Range>> places_of(const ArcSnapshot& at, std::string_view bucket,
                                             std::uint64_t generation, engine::Range range) {
  engine::ReadOptions options;
  options.snapshot = at.snapshot.get();
  const Result<bool> indexed = is_indexed(*at.db, options);
  if (!indexed) return indexed.error();
  std::vector<engine::Range> parts;
  if (!*indexed) {
    parts.push_back(std::move(range));
    return parts;
  }
  const std::string prefix = prefix_of(bucket, generation);
  Reader start(range.start);  // an arc's begins with a token; nothing is the first
  engine::Range places{row_of(prefix, start.big64()), prefix_end(prefix)};
  const auto rows = at.db->scan(clocks_table, std::move(places), options);
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (rows->key().size() != prefix.size() + place_size) continue;
    engine::Range part = range_of(place_in(rows->key()));
    if (!range.end.empty() && part.start >= range.end) break;
    add_part(parts, std::move(part), range);
  }
  if (const Status status = rows->status(); !status) return status.error();
  return parts;
}

Result<bool> is_indexed(engine::Db& db, engine::ReadOptions options) {
  const auto row = db.get(clocks_table, all_indexed(), options);
  if (!row) return row.error();
  return row->has_value() && (*row)->view() == with_names;
}

void forget_index(engine::Batch& batch) { batch.remove(clocks_table, all_indexed()); }

void mark_indexed(engine::Batch& batch) { batch.put(clocks_table, all_indexed(), with_names); }

Result<bool> has_places(engine::Db& db, std::string_view bucket) {
  const std::string prefix = bucket_order(bucket);
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  rows->seek_to_first();
  if (const Status status = rows->status(); !status) return status.error();
  return rows->valid();
}

std::string bucket_order(std::string_view bucket) {
  std::string prefix = all_indexed();
  put_sized(prefix, bucket);
  return prefix;
}

Result<std::vector<std::string>> buckets_here(engine::Db& db, const cluster::View& view,
                                              std::size_t most, std::string_view after) {
  std::vector<std::string> names;
  const std::string all = all_indexed();
  const auto rows = db.scan(clocks_table, {prefix_end(bucket_order(after)), prefix_end(all)});
  for (rows->seek_to_first(); rows->valid() && names.size() < most;) {
    Reader reader(rows->key().substr(1));
    const std::string bucket(reader.sized());
    const std::uint64_t generation = reader.varint();
    if (!reader.ok()) return Error{ErrorCode::corruption, "cannot decode a bucket placement row"};
    const bool is_known = !names.empty() && names.back() == bucket;
    const bool is_internal = bucket.starts_with(".ouro-");  // such as the canary's
    if (!is_known && !is_internal && generation >= view.bucket(bucket).generation)
      names.push_back(bucket);
    rows->seek(prefix_end(prefix_of(bucket, generation)));
  }
  if (const Status status = rows->status(); !status) return status.error();
  return names;
}

Result<DroppedPlaces> dropped_places(engine::Db& db, const cluster::View& view,
                                     std::size_t generations_max) {
  DroppedPlaces dropped;
  const std::string all = all_indexed();
  const auto rows = db.scan(clocks_table, {all, prefix_end(all)});
  for (rows->seek_to_first(); rows->valid() && !dropped.more;) {
    Reader reader(rows->key().substr(1));
    const std::string_view bucket = reader.sized();
    const std::uint64_t generation = reader.varint();
    const std::string prefix = prefix_of(bucket, generation);
    if (!reader.ok() || !rows->key().starts_with(prefix)) {
      rows->next();
    } else if (!view.is_past(bucket, generation)) {
      rows->seek(prefix_end(prefix));
    } else if (dropped.generations.size() == generations_max) {
      dropped.more = true;
    } else {
      DroppedPlaces::Set places;
      for (; rows->valid() && rows->key().starts_with(prefix); rows->next())
        if (rows->key().size() == prefix.size() + place_size)
          places.set(place_in(rows->key()) % places.size());
      dropped.to_read |= places;
      if (places.any()) dropped.generations.push_back({prefix, places});
    }
  }
  if (const Status status = rows->status(); !status) return status.error();
  const Result<bool> indexed = is_indexed(db);
  if (!indexed) return indexed.error();
  if (!*indexed) dropped.to_read.set();
  return dropped;
}

Result<SweepPiece> sweep_piece(engine::Db& db, const cluster::View& view,
                               const DroppedPlaces& dropped, const std::string& start,
                               const ScanLimits& limits) {
  SweepPiece piece;
  const auto is_full = [&] {
    return piece.batch.count() >= 2 * limits.keys || piece.visited >= limits.visited_bytes;
  };
  const auto rows = db.scan(data_table, {start, {}}, {.body = no_bytes});
  bool positioned = false;
  const auto first = static_cast<std::uint32_t>(Reader(start).big64() >> (64 - place_bits));
  for (std::uint32_t place = first; place < dropped.to_read.size(); ++place) {
    if (!dropped.to_read[place]) continue;
    const engine::Range range = range_of(place);
    if (is_full()) {
      piece.next = range.start;
      return piece;
    }
    const bool seeks =
        !std::exchange(positioned, true) || (rows->valid() && rows->key() < range.start);
    if (seeks) rows->seek(std::max(start, range.start));
    for (; rows->valid() && (range.end.empty() || rows->key() < range.end); rows->next()) {
      if (is_full()) {
        piece.next = rows->key();
        return piece;
      }
      piece.visited += rows->key().size() + rows->value().size();
      const Result<DataKey> key = parse_data_key(rows->key());
      if (!key) return key.error();
      if (!view.is_past(key->bucket, key->generation)) continue;
      piece.batch.remove(data_table, rows->key());
      remove_name(piece.batch, rows->key());
      ++piece.keys;
    }
    if (const Status status = rows->status(); !status) return status.error();
    if (seeks) piece.visited += sweep_seek_bytes;
    const ring::Token token = ring::Token{place} << (64 - place_bits);
    for (const DroppedPlaces::Generation& generation : dropped.generations)
      if (generation.places[place])
        piece.batch.remove(clocks_table, row_of(generation.row_prefix, token));
  }
  return piece;
}

}  // namespace ouro::kv
