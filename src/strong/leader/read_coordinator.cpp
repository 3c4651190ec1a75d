#include "strong/leader/read_coordinator.hpp"

#include "strong/leader/coordinator.hpp"
#include "strong/model/evaluate.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::uint32_t reader_lifetime_ms_first = 1000;
constexpr std::uint32_t reader_lifetime_ms_max = 8000;
constexpr Duration release_timeout = std::chrono::seconds(2);

}  // namespace

struct ReadCoordinator::Reading {
  CallHandle call{};
  TxnPlan plan{};  // of a cut: shards without keys
  Txn txn{};
  std::optional<KeyRange> range{};  // of a cut
  std::uint32_t lifetime_ms = reader_lifetime_ms_first;
  std::vector<Held> held{};
  std::size_t releasing = 0;
  bool lost = false;
};

void ReadCoordinator::read(CallHandle call, Txn txn, TxnPlan plan) {
  hold_next(std::make_shared<Reading>(Reading{call, std::move(plan), std::move(txn)}));
}

void ReadCoordinator::cut(CallHandle call, CutCall request) {
  const auto reading =
      std::make_shared<Reading>(Reading{.call = call, .range = std::move(request.range)});
  for (std::uint32_t shard = 0; shard < term_.layout.shards; ++shard)
    if (std::ranges::find(request.shards, shard) != request.shards.end())
      reading->plan.shards.push_back({shard});
  if (reading->plan.shards.empty())
    return term_.calls.respond(call, Failure{FailureCode::invalid_argument, "a cut needs a shard"});
  hold_next(reading);
}

void ReadCoordinator::hold_next(const Shared& reading) {
  const ShardPlan& next = reading->plan.shards[reading->held.size()];
  auto done = [this, reading, &next](ShardResponse response) {
    auto* const held = std::get_if<Held>(&response);
    if (held == nullptr || held->read.keys.size() != next.reads.keys.size()) {
      term_.calls.respond(reading->call, participant_failure(next.shard, std::move(response)));
      reading->call.id = 0;
      return release_all(reading);
    }
    reading->held.push_back(std::move(*held));
    if (reading->held.size() < reading->plan.shards.size()) return hold_next(reading);
    release_all(reading);
  };
  term_.effects.send(next.shard, HoldCall{next.reads, reading->range, reading->lifetime_ms},
                     reading->call.deadline, std::move(done));
}

void ReadCoordinator::release_all(const Shared& reading) {
  reading->releasing = reading->held.size();
  for (std::size_t at = 0; at < reading->held.size(); ++at) {
    term_.effects.send(reading->plan.shards[at].shard, ReleaseCall{reading->held[at].hold},
                       term_.host.now() + release_timeout,
                       [this, reading](const ShardResponse& response) {
                         const auto* const verdict = std::get_if<Verdict>(&response);
                         if (verdict == nullptr || verdict->aborted) reading->lost = true;
                         if (--reading->releasing == 0 && reading->call.id != 0) finish(reading);
                       });
  }
}

void ReadCoordinator::finish(const Shared& reading) {
  if (reading->lost) {
    if (term_.host.now() >= reading->call.deadline)
      return term_.calls.respond(reading->call, holds_timed_out());
    reading->lost = false;
    reading->held.clear();
    reading->lifetime_ms = std::min(2 * reading->lifetime_ms, reader_lifetime_ms_max);
    return hold_next(reading);
  }
  Cut cut;
  std::vector<ShardRead> reads;
  reads.reserve(reading->held.size());
  for (Held& held : reading->held) {
    cut.pins.push_back(held.hold);
    cut.positions.push_back(held.position);
    reads.push_back(std::move(held.read));
  }
  if (reading->range) return term_.calls.respond(reading->call, std::move(cut));
  Evaluation evaluation = evaluate(reading->txn, reading->plan, reads, {term_.leases, term_.locks});
  term_.calls.respond(reading->call, response_of(std::move(evaluation.outcome)));
}

}  // namespace ouro::strong
