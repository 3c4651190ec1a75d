#include "server/cluster_log.hpp"

#include "runtime/coroutine.hpp"

#include <spdlog/spdlog.h>

#include <utility>

namespace ouro::server {
namespace {

void write(const api::Fact& fact) {
  const auto level = fact.kind == "dead" ? spdlog::level::warn : spdlog::level::info;
  spdlog::log(level, "msg={:?} event={}", fact.text, fact.kind);
}

}  // namespace

Task<void> ClusterLog::look(cluster::Administration& administration) {
  const raft::GroupStatus group = co_await administration.group();
  api::ClusterMoment now;
  now.leader = group.leader;
  now.state = administration.state();
  now.liveness = administration.liveness();
  if (last_.state)
    for (const api::Fact& fact : api::facts_between(last_, now)) write(fact);
  last_ = std::move(now);
}

}  // namespace ouro::server
