#include "node/upkeep/good_copies.hpp"

#include "base/coding.hpp"
#include "engine/sampling.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/repair/scrub_sums.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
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

struct UnreadableKeyCount {
  engine::Range lost;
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
    if (key < count.lost.start || key >= count.lost.end) continue;
    if (count.by_bucket.size() == counted_buckets_max && !count.by_bucket.contains(bucket))
      continue;
    // Without next(), which may enter a corrupt block behind the key.
    const auto row = db.scan(kv::data_table, {key, key + '\0'}, {.fill_cache = false});
    row->seek_to_first();
    if (!row->status()) ++count.by_bucket[bucket];
  }
  count.next = rows->valid() ? rows->key() : std::string_view();
  return rows->status();
}

}  // namespace

Task<Status> check_block_copies(const RebuildParts& parts, engine::Range lost) {
  const std::vector<kv::ArcId> arcs = co_await parts.node.homes.homes().arcs();
  for (const kv::ArcId arc : arcs) {
    engine::Range range = kv::arc_range(arc);
    range.start = std::max(range.start, lost.start);
    if (range.end.empty() || lost.end < range.end) range.end = lost.end;
    if (range.start >= range.end) continue;
    const Status found = co_await check_arc_copies(parts, arc, std::move(range));
    if (!found) co_return found;
  }
  co_return Status();
}

Task<Status> check_value_copies(const RebuildParts& parts, std::string data_key) {
  const Result<kv::DataKey> key = kv::parse_data_key(data_key);
  if (!key) co_return Status();
  const std::shared_ptr<const cluster::View> view = parts.node.metadata.view();
  const kv::ArcId arc(view->arc_of(key->token), kv::family_of(*view, *key),
                      view->ring().arc_count());
  engine::Range range{data_key, data_key + '\0'};
  co_return co_await check_arc_copies(parts, arc, std::move(range));
}

Task<std::string> count_unreadable_keys(const RebuildParts& parts, engine::Range lost) {
  const auto count = std::make_shared<UnreadableKeyCount>();
  count->lost = std::move(lost);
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
