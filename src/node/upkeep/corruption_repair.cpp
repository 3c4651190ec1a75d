#include "node/upkeep/corruption_repair.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/identity.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/call.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration repair_tick = std::chrono::seconds(1);
constexpr Duration copy_check_timeout = std::chrono::seconds(10);

api::StorageIssue unrepaired(const engine::DamagedFile& file, const Error& why,
                             const std::string& directory, const std::string& bucket) {
  const std::string text = fmt::format("{} is corrupt, and reads of the damaged blocks fail: {}",
                                       file.path, why.message);
  const std::string rewrite =
      bucket.empty() ? std::string()
                     : "overwrite or delete the keys of bucket " + bucket + " whose reads fail, ";
  if (why.code == ErrorCode::not_found)
    return {text,
            fmt::format("{}restore a backup, or stop the node and run `{}`, "
                        "which discards the damaged blocks",
                        rewrite,
                        shell_command(with_operands({"ouro", "engine", "repair"}, {directory})))};
  if (why.code == ErrorCode::unreachable)
    return {text, "start the other replicas; the node then repairs the file automatically"};
  return {text, "check the disk; the node retries the repair automatically"};
}

/// Whether a rebuild may discard this unreadable value. Error not_found if it is corrupt on all
/// other replicas too, because the key would then look deleted. If a replica is down or there is
/// none, RangeRebuild decides.
Task<Status> check_other_copies(const kv::RangeRebuild::Parts* parts, std::string data_key) {
  const Result<kv::DataKey> key = kv::parse_data_key(data_key);
  if (!key) co_return Status();
  const NodeId self = parts->node.self;
  const std::shared_ptr<const cluster::View> view = parts->node.metadata.view();
  const ring::Arc arc = view->arc_of(key->token);
  kv::FetchOrder order{view->changed_at(arc), data_key,
                       view->bucket(key->bucket, key->generation).family()};
  const cluster::Replicas replicas = view->replicas(arc, order.n);
  std::vector<NodeId> others(replicas.reads.begin(), replicas.reads.end());
  const auto is_up = [parts](NodeId node) { return parts->peers.reachable(node); };
  if (std::erase(others, self) == 0 || others.empty() || !std::ranges::all_of(others, is_up))
    co_return Status();
  std::ranges::stable_partition(others, [&](NodeId node) { return view->same_region(node, self); });

  const auto fetch = [&](NodeId node, bool digest_only) {
    order.digest_only = digest_only;
    return kv::call(parts->peers, node, PeerLane::foreground, order,
                    parts->node.clock.now() + copy_check_timeout);
  };
  const auto is_unreadable = [](const Error& error) {
    return error.code == ErrorCode::corruption || error.code == ErrorCode::io;
  };
  Error obstacle{ErrorCode::not_found, "no replica has a good copy of a value"};
  for (const NodeId node : others) {
    const Result<kv::FetchAnswer> whole = co_await fetch(node, false);
    if (whole) co_return Status();
    if (!is_unreadable(whole.error())) {
      obstacle = {ErrorCode::unreachable, "a replica has not confirmed its copy of a value"};
      continue;
    }
    // A replica that lacks even the digest must rebuild the arc, which this value would block.
    const Result<kv::FetchAnswer> digest = co_await fetch(node, true);
    if (!digest && is_unreadable(digest.error())) co_return Status();
  }
  co_return obstacle;
}

}  // namespace

CorruptionRepair::CorruptionRepair(Loop& loop, kv::RangeRebuild::Parts parts,
                                   std::uint64_t instance)
    : Worker("corruption_repair", loop),
      instance_(instance),
      parts_(parts),
      rebuild_(std::move(parts)) {}

Task<Status> CorruptionRepair::load(std::function<void()> waiting) {
  return rebuild_.load(std::move(waiting));
}

Task<void> CorruptionRepair::close() {
  stop();
  co_await parts_.node.homes.end_transfers();
  co_await Worker::close();
}

api::StorageIssue CorruptionRepair::issue() const {
  if (!obstacle_.text.empty() || rebuild_.pending().empty()) return obstacle_;
  return {"data lost to disk corruption is being rebuilt from other replicas",
          "keep the other replicas running, and check the disk"};
}

Task<WorkerStep> CorruptionRepair::step() {
  if (parts_.node.closing) co_return WorkerStep::finished();
  const Status repaired = co_await repair_files();
  const Status rebuilt = co_await rebuild_.advance();
  if (repaired && rebuilt && !rebuild_.pending().empty()) co_return WorkerStep::progress();
  co_return WorkerStep::of(repaired ? rebuilt : repaired, repair_tick);
}

Task<Status> CorruptionRepair::repair_files() {
  const engine::Health health = engine::maintenance(parts_.node.db).health();
  if (health.damaged.empty()) assessed_.clear();
  api::StorageIssue obstacle;
  Status all;
  for (const engine::DamagedFile& file : health.damaged) {
    if (parts_.node.closing) break;
    // A node that cannot store the rebuilt data is more useful with the rest of the arc in service.
    Status repaired = health.cause ? Status(*health.cause) : Status();
    if (repaired) repaired = co_await repair(file);
    if (repaired) continue;
    all = repaired;
    obstacle = unrepaired(file, repaired.error(), parts_.node.directory, unreadable_bucket_);
  }
  obstacle_ = std::move(obstacle);
  co_return all;
}

// The row that ties the data database to the node's identity may be in the lost blocks, and the
// node does not start without it.
Task<Status> CorruptionRepair::renew_claim() {
  auto work = [&db = parts_.node.db, instance = instance_] {
    return cluster::write_claim(db, kv::clocks_table, instance);
  };
  return on_lane<void>(parts_.lane, work);
}

// True if the file was removed without a loss, which needs no other replica. An error if it must
// stay.
Task<Result<bool>> CorruptionRepair::salvage(engine::DamagedFile file) {
  auto work = [this, number = file.number] { return salvage_.step(parts_.node.db, number); };
  auto salvaging = on_lane<engine::SalvageStep>(parts_.lane, work);
  const Result<engine::SalvageStep> found = co_await std::move(salvaging);
  if (!found) co_return found.error();
  if (found->quarantined)
    spdlog::warn("msg=\"corrupt value file quarantined\" file={:?}", file.path);
  unreadable_bucket_.clear();
  for (const std::string& data_key : found->keys) {
    if (parts_.node.closing) co_return Error{ErrorCode::closed, "this node is shutting down"};
    if (const Result<kv::DataKey> key = kv::parse_data_key(data_key))
      unreadable_bucket_ = key->bucket;
    auto checking = check_other_copies(&parts_, data_key);
    const Status expendable = co_await std::move(checking);
    if (!expendable) co_return expendable.error();
  }
  co_return found->quarantined;
}

Task<Status> CorruptionRepair::repair(engine::DamagedFile file) {
  const Result<bool> salvaged = co_await salvage(file);
  if (!salvaged) co_return salvaged.error();
  if (*salvaged) co_return Status();
  if (!assessed_.contains(file.number)) {
    auto work = [&db = parts_.node.db, number = file.number] {
      return engine::maintenance(db).assess(number);
    };
    auto assessing = on_lane<engine::Damage>(parts_.lane, work);
    Result<engine::Damage> damage = co_await std::move(assessing);
    if (!damage && damage.error().code == ErrorCode::not_found) co_return Status();
    if (!damage) co_return damage.error();
    assessed_.emplace(file.number, std::move(*damage));
  }
  const engine::Damage damage = assessed_.at(file.number);
  Status done;
  if (damage.lost && damage.table == kv::clocks_table) done = co_await renew_claim();
  if (done) done = co_await rebuild_.quarantine(damage);
  if (done || done.error().code == ErrorCode::corruption) assessed_.erase(file.number);
  if (done)
    spdlog::warn("msg=\"corrupt table file quarantined\" file={:?} entries_lost={}", file.path,
                 damage.lost.has_value());
  co_return done;
}

}  // namespace ouro::node
