#include "strong/leader/index/claim_sender.hpp"

#include "base/check.hpp"
#include "strong/model/index/claims.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration claim_call_timeout = std::chrono::seconds(3);

std::uint64_t token_of_task(const ClaimTask& task) { return token_of_index_row(task.claim); }

}  // namespace

void ClaimSender::run(std::vector<ClaimTask> tasks, Done done) {
  check(!done_);
  tasks_ = std::move(tasks);
  std::ranges::stable_sort(tasks_, {}, token_of_task);
  done_ = std::move(done);
  batch_ = batch_max;
  term_.effects.defer([this] { send_next(); });
}

void ClaimSender::send_next() {
  if (tasks_.empty()) return finish(Duplicates());
  const auto last_shard = [this] {
    return term_.layout.shard_of_token(token_of_task(tasks_.back()));
  };
  ClaimCall call;
  for (const std::uint32_t shard = last_shard();
       !tasks_.empty() && call.tasks.size() < batch_ && last_shard() == shard; tasks_.pop_back())
    call.tasks.push_back(std::move(tasks_.back()));
  send(std::move(call), 0);
}

void ClaimSender::send(ClaimCall call, unsigned round) {
  const std::uint32_t home = plan_claims(call, term_.layout).shards.front().shard;
  const ShardRequest request = call;
  auto answered = [this, round, sent = std::move(call)](ShardResponse response) mutable {
    if (auto* const needs = std::get_if<Additions>(&response)) {
      sent.owners = std::move(needs->owners);
      if (round < addition_rounds_max) return send(std::move(sent), round + 1);
      response = claims_unsettled();
    }
    Outcome<Duplicates> outcome = expect_response<Duplicates>(std::move(response));
    if (outcome && outcome->keys.empty()) return send_next();
    const bool needs_fewer = !outcome && (outcome.error().code == FailureCode::txn_too_large ||
                                          outcome.error().code == FailureCode::key_busy);
    if (!needs_fewer || sent.tasks.size() == 1) return finish(std::move(outcome));
    batch_ = (sent.tasks.size() + 3) / 4;
    std::ranges::move(sent.tasks, std::back_inserter(tasks_));
    send_next();
  };
  term_.effects.send(home, request, term_.host.now() + claim_call_timeout, std::move(answered));
}

void ClaimSender::finish(Outcome<Duplicates> outcome) {
  tasks_.clear();
  std::exchange(done_, Done())(std::move(outcome));
}

}  // namespace ouro::strong
