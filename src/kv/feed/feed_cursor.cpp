#include "kv/feed/feed_cursor.hpp"

#include "base/coding.hpp"
#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/families.hpp"
#include "kv/scan/cursor_seal.hpp"
#include "kv/wire/wire_parts.hpp"

#include <algorithm>
#include <utility>
#include <vector>
#include "kv/feed/cursor_arcs.hpp"

namespace ouro::kv {
namespace {

constexpr std::uint64_t watches = 0x66656564;
constexpr char compact_version = 2;
constexpr std::uint64_t has_base = 1, has_listing = 2, has_region = 4;
constexpr std::size_t actors_max = 65'536;
constexpr std::size_t intervals_max = std::size_t{1} << 20;

std::uint32_t name_of(std::string_view bucket, std::string_view prefix) {
  std::string bytes;
  put_sized(bytes, bucket);
  put_sized(bytes, prefix);
  return cursor_hash(bytes, watches);
}

/// Version 1. Nearly always all of an actor's dots up to one are known: that is an even number. Odd
/// is a count of intervals, which follow. A range of whole boots has its first boot in place of a
/// length.
bool read_intervals(Reader& reader, const Actor& actor, DotSet& dots, std::size_t& left) {
  const std::uint64_t head = reader.varint();
  if (head == 0) return reader.ok();
  if (head % 2 == 0) {
    const Interval whole{actor, 1, head / 2};
    dots.add(whole);
    return true;
  }
  if (head / 2 > left) return false;
  left -= head / 2;
  for (std::uint64_t i = 0; i < head / 2; ++i) {
    Interval interval{actor, reader.varint_up_to(counter_max), 0};
    interval.last = interval.first + reader.varint_up_to(counter_max - interval.first);
    if (interval.closed() && actor.boot >= cluster::timed_boot_min && interval.last != 0 &&
        interval.last < actor.boot)
      interval.since = static_cast<Boot>(std::exchange(interval.last, counter_max));
    const bool sound = !interval.closed() || (interval.last == counter_max && actor.boot != 0);
    if (!reader.ok() || !sound) return false;
    dots.add(interval);
  }
  return true;
}

bool read_arcs(Reader& reader, FeedCursor& cursor) {
  std::vector<Actor> actors(reader.varint_up_to(actors_max));
  for (Actor& actor : actors) {
    actor.node = NodeId(static_cast<std::uint32_t>(reader.varint_up_to(0xffff'ffff)));
    actor.boot = static_cast<Boot>(reader.varint_up_to(0xffff'ffff));
    if (!reader.ok() || actor.node == NodeId{}) return false;
  }
  std::size_t left = intervals_max;
  ring::Arc arc = static_cast<ring::Arc>(reader.varint_up_to(ring::arc_count_max));
  const std::uint64_t count = reader.varint_up_to(ring::arc_count_max);
  for (std::uint64_t i = 0; i < count; ++i, ++arc) {
    std::optional<DotSet>& told = cursor.arcs[arc];
    if (reader.fixed<char>() == 0) continue;
    told.emplace();
    for (const Actor& actor : actors)
      if (!read_intervals(reader, actor, *told, left)) return false;
  }
  return reader.finished();
}

bool read_compact(Reader& reader, std::size_t interval_limit, FeedCursor& cursor) {
  const std::uint64_t flags = reader.varint_up_to(has_base | has_listing | has_region);
  if ((flags & has_region) != 0)
    cursor.region = static_cast<cluster::RegionId>(reader.varint_up_to(cluster::region_id_max));
  if ((flags & has_base) != 0) {
    CursorBase& base = cursor.base.emplace();
    base.id = reader.fixed<std::uint64_t>();
    base.stored = reader.varint();
  }
  if ((flags & has_listing) != 0) {
    PartialListing& listing = cursor.listing.emplace();
    listing.arc = static_cast<ring::Arc>(reader.varint_up_to(ring::arc_count_max - 1));
    listing.position = reader.sized();
    Result<DotSet> since = DotSet::decode(reader);
    if (!since) return false;
    listing.since = *std::move(since);
  }
  return read_cursor_arcs(reader, interval_limit, cursor.arcs) && reader.finished();
}

std::string cursor_head(const FeedCursor& cursor, std::uint32_t name) {
  std::string bytes(1, compact_version);
  put_fixed(bytes, name);
  put_varint(bytes, cursor.n);
  put_varint(bytes, cursor.generation);
  put_varint(bytes, cursor.made);
  put_varint(bytes, cursor.arc_count);
  return bytes;
}

}  // namespace

std::optional<DotSet> FeedCursor::told(ring::Arc arc, std::uint32_t count) const {
  const std::uint32_t halves = arc_count == 0 ? 0 : count / arc_count;
  const auto at = halves == 0 ? arcs.end() : arcs.find(arc / halves);
  if (at == arcs.end()) return std::nullopt;
  if (!at->second && listing && listing->arc == at->first && arc < listing_in(count)->arc)
    return listing->since;
  return at->second;
}

std::optional<PartialListing> FeedCursor::listing_in(std::uint32_t count) const {
  if (!listing || arc_count == 0 || count < arc_count) return std::nullopt;
  const std::uint32_t parts = count / arc_count;
  std::string token = listing->position;
  token.resize(sizeof(ring::Token));
  const ring::Arc first = listing->arc * parts;
  PartialListing moved = *listing;
  moved.arc = std::min<ring::Arc>(std::max(ring::arc_of(Reader(token).big64(), count), first),
                                  first + parts - 1);
  return moved;
}

bool FeedCursor::covers(const FeedCursor& other) const {
  return std::ranges::all_of(arcs, [&](const auto& entry) {
    const std::optional<DotSet> wanted = other.told(entry.first, arc_count);
    return !wanted || (entry.second && entry.second->covers(*wanted));
  });
}

FeedCursor relative_to(const FeedCursor& cursor, const FeedCursor& base, CursorBase reference) {
  FeedCursor relative = cursor;
  relative.base = reference;
  std::erase_if(relative.arcs, [&base](const auto& entry) {
    const auto known = base.arcs.find(entry.first);
    return known != base.arcs.end() && known->second == entry.second;
  });
  // A position may be as long as a key, so a cursor that equals its base does not repeat it.
  if (relative.arcs.empty() && relative.listing == base.listing) relative.listing.reset();
  return relative;
}

FeedCursor resolved_with(FeedCursor relative, FeedCursor base) {
  if (relative.arcs.empty() && !relative.listing) relative.listing = std::move(base.listing);
  relative.arcs.merge(base.arcs);
  relative.base.reset();
  return relative;
}

std::string encode_cursor(const FeedCursor& cursor, std::string_view bucket,
                          std::string_view prefix) {
  std::string bytes = cursor_head(cursor, name_of(bucket, prefix));
  put_varint(bytes, (cursor.base ? has_base : 0) | (cursor.listing ? has_listing : 0) |
                        (cursor.region ? has_region : 0));
  if (cursor.region) put_varint(bytes, static_cast<std::uint64_t>(*cursor.region));
  if (cursor.base) {
    put_fixed(bytes, cursor.base->id);
    put_varint(bytes, cursor.base->stored);
  }
  if (cursor.listing) {
    put_varint(bytes, cursor.listing->arc);
    put_sized(bytes, cursor.listing->position);
    cursor.listing->since.encode(bytes);
  }
  put_cursor_arcs(bytes, cursor.arcs);
  return seal_cursor(std::move(bytes), watches);
}

Result<FeedCursor> decode_cursor(std::string_view token, std::string_view bucket,
                                 std::string_view prefix, std::size_t interval_limit) {
  const Result<std::string> content = open_versioned_cursor(token, watches, compact_version);
  if (!content) return content.error();
  Reader reader(*content);
  const bool compact = reader.fixed<char>() == compact_version;
  if (reader.fixed<std::uint32_t>() != name_of(bucket, prefix))
    return Error{ErrorCode::invalid_argument,
                 "the cursor belongs to another bucket or prefix: start without a cursor"};
  FeedCursor cursor;
  cursor.n = static_cast<std::uint32_t>(reader.varint_up_to(wire_parts::family_max));
  cursor.generation = reader.varint();
  cursor.made = reader.varint();
  cursor.arc_count = static_cast<std::uint32_t>(reader.varint_up_to(ring::arc_count_max));
  const bool whole =
      compact ? read_compact(reader, interval_limit, cursor) : read_arcs(reader, cursor);
  if (!whole) return damaged_cursor();
  return cursor;
}

}  // namespace ouro::kv
