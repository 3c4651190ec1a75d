#include "node/upkeep/good_copies.hpp"

#include "base/coding.hpp"
#include "engine/lost_keys.hpp"
#include "engine/sampling.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/repair/scrub_sums.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

using RebuildParts = kv::RangeRebuild::Parts;

constexpr Duration copy_check_timeout = std::chrono::seconds(20);
/// A peer reads so much well within the timeout, even at its slowest pace.
constexpr std::uint64_t copy_check_bytes = 2 << 20;
constexpr Duration key_count_time_max = std::chrono::minutes(1);
constexpr std::size_t names_counted_per_job = 4096;
constexpr std::size_t counted_buckets_max = 32;

/// The parts before, after and at the middle token. None if the range has no token to split at.
std::vector<engine::Range> split_at_middle_token(const engine::Range& range) {
  const ring::Token first = Reader(range.start).big64();
  const ring::Token last = Reader(range.end).big64();
  if (first >= last) return {};
  const ring::Token middle = first + (last - first) / 2;
  std::string from, to;
  put_big64(from, middle);
  put_big64(to, middle + 1);
  from = std::max(from, range.start);
  std::vector<engine::Range> pieces{{range.start, from}, {to, range.end}, {from, to}};
  std::erase_if(pieces, [](const engine::Range& piece) { return piece.start >= piece.end; });
  if (pieces.size() == 1) pieces.clear();
  return pieces;
}

bool is_readable_on_disk(engine::Db& db, const engine::Range& range) {
  const auto rows = db.scan(kv::data_table, range, {.fill_cache = false});
  for (rows->seek_to_first(); rows->valid();) rows->next();
  return rows->status().has_value();
}

/// Nearest first. None unless this node is a replica too.
std::vector<NodeId> other_holders_of(const cluster::View& view, kv::ArcId arc, NodeId self) {
  const cluster::Replicas replicas = view.replicas(arc.arc, arc.n);
  std::vector<NodeId> others(replicas.reads.begin(), replicas.reads.end());
  if (std::erase(others, self) == 0) return {};
  std::erase_if(others, [&view](NodeId node) { return view.node(node)->lost; });
  std::ranges::stable_partition(others, [&](NodeId node) { return view.same_region(node, self); });
  return others;
}

// A replica computes sums even while it rebuilds the arc. So two that rebuild do not wait for each
// other, and `ouro engine repair` on one releases the rest.
Task<Status> read_on_peer(const RebuildParts& parts, NodeId node, kv::SumsOrder order) {
  while (!parts.node.closing && parts.peers.reachable(node)) {
    const Instant deadline = parts.node.clock.now() + copy_check_timeout;
    Result<kv::Sums> sums = co_await kv::call(parts.peers, node, PeerLane::bulk, order, deadline);
    if (!sums) co_return sums.error();
    if (sums->next.empty()) co_return Status();
    order.keys->start = std::move(sums->next);
  }
  co_return Error{ErrorCode::unreachable, "the replica is down"};
}

/// Whether a single replica can read all of `range`.
Task<Status> find_whole_copy(const RebuildParts& parts, kv::ArcId arc, engine::Range range,
                             std::vector<NodeId> others) {
  auto work = [&db = parts.node.db, range]() -> Result<bool> {
    return is_readable_on_disk(db, range);
  };
  auto reading = on_lane<bool>(parts.lane, std::move(work));
  const Result<bool> here = co_await std::move(reading);
  if (here && *here) co_return Status();
  const kv::SumsOrder order{.arc = arc, .keys = std::move(range)};
  Error obstacle{ErrorCode::not_found, "no replica has a good copy"};
  for (const NodeId node : others) {
    const Status read = co_await read_on_peer(parts, node, order);
    if (read) co_return read;
    if (read.error().code != ErrorCode::corruption && read.error().code != ErrorCode::io)
      obstacle = {ErrorCode::unreachable, "a replica has not confirmed its copy"};
  }
  co_return obstacle;
}

// Replicas may have different corrupt blocks in the range, so a piece that none can read is split.
Task<Status> check_arc_copies(const RebuildParts& parts, kv::ArcId arc, engine::Range range) {
  const std::shared_ptr<const cluster::View> view = parts.node.metadata.view();
  if (arc.arc_count() != view->ring().arc_count())
    co_return Error{ErrorCode::busy, "the number of arcs is changing"};
  const std::vector<NodeId> others = other_holders_of(*view, arc, parts.node.self);
  if (others.empty()) co_return Status();
  std::vector<engine::Range> stack(1, range);  // at most two for each bit of a token
  while (!stack.empty()) {
    if (parts.node.closing) co_return Error{ErrorCode::closed, "this node is shutting down"};
    const engine::Range piece = std::move(stack.back());
    stack.pop_back();
    const std::vector<engine::Range> smaller = split_at_middle_token(piece);
    auto work = [&db = parts.node.db, piece] {
      return engine::stored_bytes(db, kv::data_table, piece);
    };
    auto measuring = on_lane<std::uint64_t>(parts.lane, std::move(work));
    const Result<std::uint64_t> bytes = co_await std::move(measuring);
    if (smaller.empty() || !bytes || *bytes <= copy_check_bytes) {
      const Status found = co_await find_whole_copy(parts, arc, piece, others);
      if (found) continue;
      if (smaller.empty()) co_return found;
    }
    stack.insert(stack.end(), smaller.begin(), smaller.end());
  }
  co_return Status();
}

engine::Range part_in_arc(const engine::Range& lost, kv::ArcId arc) {
  engine::Range range = kv::arc_range(arc);
  range.start = std::max(range.start, lost.start);
  if (range.end.empty() || lost.end < range.end) range.end = lost.end;
  return range;
}

/// Nothing for a key of a dropped bucket.
std::optional<kv::ArcId> arc_of_live_key(const cluster::View& view, std::string_view data_key) {
  const Result<kv::DataKey> key = kv::parse_data_key(data_key);
  if (!key || view.is_past(key->bucket, key->generation)) return std::nullopt;
  return kv::ArcId(view.arc_of(key->token), kv::family_of(view, *key), view.ring().arc_count());
}

Error only_copy_lost(std::string_view bucket) {
  return {ErrorCode::not_found, fmt::format("a key of bucket {} has no other replica", bucket)};
}

struct UnreadableKeyCount {
  engine::Damage damage;
  std::function<bool(std::string_view)> wanted = [](std::string_view) { return true; };
  /// A row of `names`, after those of secondary indexes. Empty at the end.
  std::string next = kv::prefix_end(std::string(1, kv::index_row_tag));
  std::map<std::string, std::uint64_t> by_bucket;
};

Status continue_key_count(engine::Db& db, UnreadableKeyCount& count) {
  const auto rows = db.scan(kv::names_table, {count.next, {}}, {.fill_cache = false});
  rows->seek_to_first();
  for (std::size_t seen = 0; rows->valid() && seen < names_counted_per_job; rows->next(), ++seen) {
    const Result<kv::NameEntry> entry = kv::decode_name(rows->value());
    Reader name(rows->key());
    const std::string bucket(name.sized());
    const std::uint64_t generation = name.varint();
    if (!entry || !name.ok()) continue;
    const std::string key = kv::data_key({entry->token, bucket, generation, name.rest()});
    if (count.by_bucket.size() == counted_buckets_max && !count.by_bucket.contains(bucket))
      continue;
    if (count.wanted(key) && engine::is_lost(db, count.damage, key)) ++count.by_bucket[bucket];
  }
  count.next = rows->valid() ? rows->key() : std::string_view();
  return rows->status();
}

/// Reads a piece of the key index or, after its end, the files in `arc`.
Status continue_search(engine::Db& db, UnreadableKeyCount& count, kv::ArcId arc) {
  if (const Result<bool> indexed = kv::is_indexed(db); !indexed || !*indexed)
    return Error{ErrorCode::not_found,
                 "the key index is incomplete, and a bucket has no other replica"};
  if (!count.next.empty()) return continue_key_count(db, count);
  const engine::Damage part{count.damage.file, kv::data_table,
                            part_in_arc(*count.damage.lost, arc)};
  if (part.lost->start >= part.lost->end) return {};
  const auto key = engine::find_lost_key(db, part, count.wanted);
  if (!key) return key.error();
  if (*key) ++count.by_bucket[std::string(kv::parse_data_key(**key)->bucket)];
  return {};
}

}  // namespace

Task<Status> check_block_copies(const RebuildParts& parts, engine::Range lost) {
  const std::vector<kv::ArcId> arcs = co_await parts.node.homes.homes().arcs();
  for (const kv::ArcId arc : arcs) {
    engine::Range range = part_in_arc(lost, arc);
    if (range.start >= range.end) continue;
    const Status found = co_await check_arc_copies(parts, arc, std::move(range));
    if (!found) co_return found;
  }
  co_return Status();
}

Task<Status> check_value_copies(const RebuildParts& parts, std::string data_key) {
  const std::shared_ptr<const cluster::View> view = parts.node.metadata.view();
  const std::optional<kv::ArcId> arc = arc_of_live_key(*view, data_key);
  if (!arc) co_return Status();
  if (kv::sources_needed(*view, view->replicas(arc->arc, arc->n).reads, parts.node.self) == 0)
    co_return only_copy_lost(kv::parse_data_key(data_key)->bucket);
  engine::Range range{data_key, data_key + '\0'};
  co_return co_await check_arc_copies(parts, *arc, std::move(range));
}

Status check_removal_markers(engine::Db& db, const engine::Damage& damage,
                             const std::set<kv::ArcId>& arcs) {
  if (damage.table != kv::clocks_table) return {};
  const auto marker = engine::find_lost_key(db, damage, [&arcs](std::string_view key) {
    const Result<kv::ArcId> arc = kv::parse_drop_key(key);
    return arc && arcs.contains(*arc);
  });
  if (!marker) return marker.error();
  return *marker ? Error{ErrorCode::not_found, "an affected arc has no other replica"} : Status();
}

// The key index has the keys that would vanish, and older files the deleted ones that would return.
Task<Status> check_only_copies(const RebuildParts& parts, engine::Damage damage,
                               std::set<kv::ArcId> arcs, std::string& bucket) {
  engine::Db& db = parts.node.db;
  const auto count = std::make_shared<UnreadableKeyCount>();
  count->damage = damage;
  count->wanted = [view = parts.node.metadata.view(), arcs](std::string_view key) {
    const std::optional<kv::ArcId> arc = arc_of_live_key(*view, key);
    return arc && arcs.contains(*arc);
  };
  std::vector<kv::ArcId> left = co_await parts.node.homes.homes().arcs();
  std::erase_if(left, [&arcs](kv::ArcId arc) { return !arcs.contains(arc); });
  if (!left.empty() && damage.table != kv::data_table) {
    auto work = [&db, damage, arcs] { return check_removal_markers(db, damage, arcs); };
    auto checking = on_lane<void>(parts.lane, std::move(work));
    co_return co_await std::move(checking);
  }
  while (!left.empty() && count->by_bucket.empty()) {
    if (parts.node.closing) co_return Error{ErrorCode::closed, "this node is shutting down"};
    auto work = [&db, count, arc = left.back()] { return continue_search(db, *count, arc); };
    if (count->next.empty()) left.pop_back();
    auto searching = on_lane<void>(parts.lane, std::move(work));
    const Status searched = co_await std::move(searching);
    if (!searched) co_return searched;
  }
  if (count->by_bucket.empty()) co_return Status();
  bucket = count->by_bucket.begin()->first;
  co_return only_copy_lost(bucket);
}

Task<std::string> count_unreadable_keys(const RebuildParts& parts, engine::Damage damage) {
  const auto count = std::make_shared<UnreadableKeyCount>();
  count->damage = std::move(damage);
  const Instant end = parts.node.clock.now() + key_count_time_max;
  while (!count->next.empty() && !parts.node.closing && parts.node.clock.now() < end) {
    auto work = [&db = parts.node.db, count] { return continue_key_count(db, *count); };
    auto counting = on_lane<void>(parts.lane, std::move(work));
    const Status counted = co_await std::move(counting);
    if (!counted) break;
  }
  std::string text;
  for (const auto& [bucket, keys] : count->by_bucket)
    text += fmt::format("{}{} of bucket {}", text.empty() ? "" : ", ", keys, bucket);
  co_return text;
}

}  // namespace ouro::node
