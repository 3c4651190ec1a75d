#include "node/bootstrap/upgrade_wait.hpp"

#include "base/feature.hpp"
#include "node/bootstrap/upgrade_rules.hpp"
#include "node/storage.hpp"
#include "runtime/coroutine.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration upgrade_poll = std::chrono::milliseconds(200);
/// Longer than an election, so that one is not reported as a missing majority.
constexpr Duration upgrade_request_timeout = std::chrono::seconds(3);
constexpr Duration upgrade_warning_interval = std::chrono::seconds(30);
constexpr const char* unswept_key = "unswept";

UpgradeStep upgrade_step(const UpgradeWait& parts, bool is_current) {
  const std::shared_ptr<const cluster::State> state = parts.metadata.state();
  const std::shared_ptr<const cluster::LivenessView> liveness = parts.liveness.view();
  UpgradeSigns signs{*state, parts.config.upgrade, parts.self, is_current};
  for (const cluster::MemberLiveness& member : liveness->members) {
    if (member.id == parts.self) continue;
    if (parts.loop.peers().reachable(member.id)) signs.reachable.insert(member.id);
    if (member.state == cluster::swim::State::dead) signs.dead.insert(member.id);
  }
  return next_upgrade_step(signs);
}

}  // namespace

Task<Status> wait_for_upgrade(UpgradeWait parts, const bool& closing) {
  Clock& clock = parts.loop.clock();
  const auto waits = [&parts] {
    return parts.metadata.state()->feature_level < feature_level_base;
  };
  std::string reported;
  Instant next_warning = clock.now();
  while (waits()) {
    if (closing) co_return Error{ErrorCode::closed, "the node shut down during its upgrade"};
    const Status current = co_await parts.metadata.catch_up(clock.now() + upgrade_request_timeout);
    if (!waits()) break;
    UpgradeStep step = upgrade_step(parts, current.has_value());
    if (step.command) {
      cluster::Command command{*std::move(step.command), {"the upgrade", clock.wall()}};
      const Result<cluster::Applied> done = co_await parts.metadata.propose(
          std::move(command), clock.now() + upgrade_request_timeout);
      if (done && done->changed) {
        spdlog::info(R"(msg="upgrade" step={:?})", done->what);
        continue;
      }
      if (!done) step.reason += ". The last step was rejected: " + done.error().message;
    }
    if (step.reason != reported || clock.now() >= next_warning) {
      spdlog::warn(R"(msg="this node waits for the upgrade of its cluster" why={:?})", step.reason);
      next_warning = clock.now() + upgrade_warning_interval;
      reported = step.reason;
      if (parts.config.upgrade_waits) parts.config.upgrade_waits(reported);
    }
    co_await sleep_until(clock, clock.now() + upgrade_poll);
  }
  co_return Status();
}

Status note_unswept_rows(engine::Db& meta, std::uint32_t level) {
  if (supports(level, Feature::identity_v5)) return {};
  engine::Batch batch;
  batch.put(system_table, unswept_key, std::string());
  const auto committed = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return committed ? Status() : Status(committed.error());
}

Result<bool> has_unswept_rows(engine::Db& meta) {
  const auto stored = meta.get(system_table, unswept_key);
  if (!stored) return stored.error();
  return stored->has_value();
}

void forget_unswept_rows(engine::Db& meta) {
  engine::Batch batch;
  batch.remove(system_table, unswept_key);
  static_cast<void>(meta.commit(std::move(batch), engine::Durability::os, [](const auto&) {}));
}

}  // namespace ouro::node
