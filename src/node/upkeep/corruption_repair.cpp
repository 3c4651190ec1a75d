#include "node/upkeep/corruption_repair.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/identity.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "node/upkeep/good_copies.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <chrono>
#include <memory>
#include <set>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration repair_tick = std::chrono::seconds(1);
/// A check whose result only an operator can change pauses for so many times its duration.
constexpr int operator_patience = 10;

api::StorageIssue unrepaired(const engine::DamagedFile& file, const Error& why,
                             const std::string& directory, const std::string& remedy) {
  const std::string text = fmt::format("{} is corrupt, and reads of the damaged blocks fail: {}",
                                       file.path, why.message);
  if (why.code == ErrorCode::not_found)
    return {text,
            fmt::format("{}stop the node and run `{}`, which discards the damaged blocks; then "
                        "restore the keys without a good copy from a backup",
                        remedy,
                        shell_command(with_operands({"ouro", "engine", "repair"}, {directory})))};
  if (why.code == ErrorCode::unreachable)
    return {text, "start the other replicas; the node then repairs the file automatically"};
  return {text, "check the disk; the node retries the repair automatically"};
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
    obstacle = unrepaired(file, repaired.error(), parts_.node.directory, remedy_);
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

// An error if the file must stay.
Task<Result<engine::SalvageStep>> CorruptionRepair::salvage(engine::DamagedFile file) {
  auto work = [this, number = file.number] { return salvage_.step(parts_.node.db, number); };
  auto salvaging = on_lane<engine::SalvageStep>(parts_.lane, work);
  const Result<engine::SalvageStep> found = co_await std::move(salvaging);
  if (!found) co_return found.error();
  if (found->quarantined)
    spdlog::warn("msg=\"corrupt value file quarantined\" file={:?}", file.path);
  remedy_.clear();
  for (const std::string& data_key : found->keys) {
    if (parts_.node.closing) co_return Error{ErrorCode::closed, "this node is shutting down"};
    if (const Result<kv::DataKey> key = kv::parse_data_key(data_key))
      remedy_ = fmt::format("overwrite or delete the keys of bucket {} whose reads fail, or ",
                            key->bucket);
    const Status expendable = co_await check_value_copies(parts_, data_key);
    if (!expendable) co_return expendable.error();
  }
  co_return found;
}

// Only this worker's step changes `assessed_`, so `file` stays valid.
Task<Status> CorruptionRepair::quarantine_checked(Assessed& file, bool is_value_file) {
  Clock& clock = parts_.node.clock;
  const Instant began = clock.now();
  if (!file.outcome && began < file.retry_at) co_return file.outcome;
  const bool has_keys = file.damage.table == kv::data_table;
  const std::shared_ptr<const cluster::View> view = parts_.node.metadata.view();
  std::set<kv::ArcId> intact = kv::unreplicated_arcs(*view, parts_.node.self);
  if (!has_keys && !kv::shares_an_arc(*view, parts_.node.self)) intact.clear();
  file.only_copy.clear();
  file.outcome = co_await check_only_copies(parts_, file.damage, intact, file.only_copy);
  const int patience = file.only_copy.empty() ? 1 : operator_patience;
  if (file.outcome && has_keys && !is_value_file)
    file.outcome = co_await check_block_copies(parts_, *file.damage.lost);
  file.retry_at =
      clock.now() + patience * (clock.now() - began);  // a wide range takes long to read
  if (file.outcome && !has_keys) file.outcome = co_await renew_claim();
  if (file.outcome) file.outcome = co_await rebuild_.quarantine(file.damage, intact);
  if (file.outcome || !has_keys || file.outcome.error().code != ErrorCode::not_found)
    co_return file.outcome;
  if (!file.keys) file.keys = co_await count_unreadable_keys(parts_, file.damage);
  if (!file.keys->empty())
    file.outcome = Error{ErrorCode::not_found, file.outcome.error().message +
                                                   "; the unreadable keys include " + *file.keys};
  co_return file.outcome;
}

Task<Status> CorruptionRepair::repair(engine::DamagedFile file) {
  const Result<engine::SalvageStep> salvaged = co_await salvage(file);
  if (!salvaged) co_return salvaged.error();
  if (salvaged->is_value_file && salvaged->keys.empty()) co_return Status();  // nothing is lost
  if (!assessed_.contains(file.number)) {
    auto work = [&db = parts_.node.db, number = file.number] {
      return engine::maintenance(db).assess(number);
    };
    auto assessing = on_lane<engine::Damage>(parts_.lane, work);
    Result<engine::Damage> damage = co_await std::move(assessing);
    if (!damage && damage.error().code == ErrorCode::not_found) co_return Status();
    if (!damage) co_return damage.error();
    assessed_[file.number].damage = std::move(*damage);
  }
  const engine::Damage damage = assessed_.at(file.number).damage;
  Status done;
  if (damage.lost && (damage.table == kv::data_table || damage.table == kv::clocks_table))
    done = co_await quarantine_checked(assessed_.at(file.number), salvaged->is_value_file);
  else
    done = co_await rebuild_.quarantine(damage, std::set<kv::ArcId>());
  if (const std::string& bucket = assessed_.at(file.number).only_copy; !bucket.empty())
    remedy_ = fmt::format("truncate bucket {} if its keys are expendable, or ", bucket);
  if (done || done.error().code == ErrorCode::corruption) assessed_.erase(file.number);
  if (done)
    spdlog::warn("msg=\"corrupt table file quarantined\" file={:?} entries_lost={}", file.path,
                 damage.lost.has_value());
  co_return done;
}

}  // namespace ouro::node
