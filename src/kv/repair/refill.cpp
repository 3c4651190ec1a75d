#include "kv/repair/refill.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "engine/offline/repair.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration pull_time = 60s;
constexpr Duration try_again = 500ms;
constexpr std::string_view refill_key = "lost";  // docs/formats.md

/// The row that says up to which repair this node has dealt with.
struct Dealt {
  std::uint64_t repairs = 0;  ///< What lost/ held, as a hash; 0: nothing.
  bool refilling = false;
};

Result<Dealt> read_row(engine::Db& db) {
  const auto row = db.get(clocks_table, refill_key);
  if (!row) return row.error();
  Dealt dealt;
  if (!*row) return dealt;
  Reader reader((*row)->view());
  dealt.repairs = reader.fixed<std::uint64_t>();
  dealt.refilling = reader.fixed<std::uint8_t>() != 0;
  if (!reader.finished())
    return Error{ErrorCode::corruption, "table clocks: the record of the last repair is malformed"};
  return dealt;
}

Task<Status> write_row(engine::Db& db, Dealt dealt) {
  std::string value;
  put_fixed(value, dealt.repairs);
  put_fixed(value, static_cast<std::uint8_t>(dealt.refilling));
  engine::Batch batch;
  batch.put(clocks_table, refill_key, std::move(value));
  if (dealt.refilling) forget_index(batch);
  return committed(db, std::move(batch), engine::Durability::disk);
}

bool may_pass(const Status& status) {
  return !status &&
         (status.error().code == ErrorCode::busy || status.error().code == ErrorCode::no_space);
}

// A repaired database often starts with a full level 0 and refuses writes until it has compacted.
Task<Status> write_row_patiently(RepairedNode& node, Dealt dealt) {
  Status written = co_await write_row(node.db, dealt);
  while (may_pass(written) && !node.closing) {
    co_await sleep_until(node.clock, node.clock.now() + try_again);
    written = co_await write_row(node.db, dealt);
  }
  co_return written;
}

Task<Status> give_up_all_clocks(RepairedNode& node) {
  while (true) {
    std::vector<ArcId> arcs = co_await node.homes.homes().arcs();
    const Status given_up = co_await give_up_clocks(node, std::move(arcs));
    if (!may_pass(given_up) || node.closing) co_return given_up;
    co_await sleep_until(node.clock, node.clock.now() + try_again);
  }
}

/// The arcs that this node answers for.
std::vector<ArcId> arcs_of(const cluster::View& view, NodeId self) {
  std::vector<ArcId> arcs;
  const std::uint32_t count = view.ring().arc_count();
  for (ring::Arc arc = 0; arc < count; ++arc)
    for (const unsigned n : view.families())
      if (std::ranges::count(view.replicas(arc, n).reads, self) > 0)
        arcs.push_back({arc, n, count});
  return arcs;
}

}  // namespace

Task<Status> give_up_clocks(RepairedNode& node, std::vector<ArcId> arcs) {
  for (const ArcId arc : arcs) {
    const Status forgotten = co_await node.homes.homes().forget_clock(arc);
    if (forgotten) continue;
    // An arc that is being removed has no clock. It answers busy, but so does a stalled engine.
    const auto dropping = node.db.get(clocks_table, drop_key(arc));
    if (forgotten.error().code != ErrorCode::busy || !dropping || !*dropping) co_return forgotten;
  }
  co_return Status();
}

// Every majority with this node in it then has one of those that were asked.
std::size_t sources_needed(const cluster::Replicas& replicas, NodeId self) {
  const std::size_t n = replicas.reads.size();
  const std::size_t others = n - static_cast<std::size_t>(std::ranges::count(replicas.reads, self));
  return std::min(others, n - n / 2);
}

Task<bool> refill_arc(RepairedNode& node, ArcId arc) {
  const std::shared_ptr<const cluster::View> view = node.metadata.view();
  const cluster::Replicas replicas = view->replicas(arc.arc, arc.n);
  std::size_t reached = 0;
  for (const NodeId source : replicas.reads) {
    if (source == node.self) continue;
    PullOrder order;
    order.arc = arc;
    order.source = source;
    order.epoch = view->changed_at(arc.arc);
    order.deadline = node.clock.now() + pull_time;
    order.with_rests = true;
    const Result<Pulled> pulled = co_await node.homes.pull(std::move(order));
    reached += pulled ? 1 : 0;
  }
  co_return reached >= sources_needed(replicas, node.self);
}

// Every repair that changes anything leaves there what it replaced.
Result<std::uint64_t> hash_of_lost(FileSystem& files, const std::string& database) {
  const std::string directory = database + "/" + engine::lost_directory;
  if (!files.exists(directory)) return std::uint64_t{0};
  Result<std::vector<std::string>> names = files.list(directory);
  if (!names) return names.error();
  std::ranges::sort(*names);
  std::uint64_t hash = 0;
  for (const std::string& name : *names) hash = hash64(name, hash);
  return hash;
}

Task<Status> refill_after_repair(RepairedNode node, std::function<void(double)> progress) {
  Result<Dealt> dealt = read_row(node.db);
  if (!dealt) co_return dealt.error();
  const Result<std::uint64_t> lost = hash_of_lost(node.files, node.directory);
  if (!lost) co_return lost.error();
  if (*lost == 0 || (*lost == dealt->repairs && !dealt->refilling)) co_return Status();
  if (progress) progress(1);
  if (*lost != dealt->repairs) {
    const Status given_up = co_await give_up_all_clocks(node);
    if (!given_up) co_return given_up;
    *dealt = {*lost, true};
    const Status noted = co_await write_row_patiently(node, *dealt);
    if (!noted) co_return noted;
  }
  const std::vector<ArcId> arcs = arcs_of(*node.metadata.view(), node.self);
  std::size_t left = arcs.size();
  for (const ArcId arc : arcs) {
    bool fetched = co_await refill_arc(node, arc);
    while (!fetched && !node.closing) {
      co_await sleep_until(node.clock, node.clock.now() + try_again);
      fetched = co_await refill_arc(node, arc);
    }
    --left;
    if (progress) progress(static_cast<double>(left) / static_cast<double>(arcs.size()));
  }
  if (node.closing)
    co_return Error{ErrorCode::closed, "the node shut down before its data was rebuilt"};
  dealt->refilling = false;
  co_return co_await write_row_patiently(node, *dealt);
}

}  // namespace ouro::kv
