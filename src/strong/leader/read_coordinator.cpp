#include "strong/leader/read_coordinator.hpp"

#include "strong/leader/coordinator.hpp"
#include "strong/leader/lease_server.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/evaluate.hpp"
#include "strong/model/gathering.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::uint32_t reader_lifetime_ms_first = 1000;
constexpr std::uint32_t reader_lifetime_ms_max = 8000;
constexpr Duration release_timeout = std::chrono::seconds(2);
/// A cut that does not include shard 0 goes on without its response after this time.
constexpr Duration optional_lease_timeout = std::chrono::milliseconds(300);

}  // namespace

struct ReadCoordinator::Reading {
  CallHandle call{};
  TxnPlan plan{};  // of a cut: shards without keys
  Txn txn{};
  std::optional<KeyRange> range{};  // of a cut
  bool watched = false;
  std::uint32_t lifetime_ms = reader_lifetime_ms_first;
  Gathering gathering{};
  unsigned attempt = 0;      // identifies late responses
  std::vector<Held> held{};  // by index in the plan, without their rows; serial 0: none
  std::vector<ShardRead> reads{};
  std::optional<EndedLeases> ended{};
  std::size_t releasing = 0;
  bool lost = false;
};

void ReadCoordinator::read(CallHandle call, Txn txn, TxnPlan plan) {
  start(std::make_shared<Reading>(Reading{call, std::move(plan), std::move(txn)}));
}

void ReadCoordinator::cut(CallHandle call, CutCall request, const KeyLayout& layout) {
  const auto reading = std::make_shared<Reading>(
      Reading{.call = call, .range = std::move(request.range), .watched = request.watched});
  reading->plan.splits = layout.splits;
  for (const std::uint32_t shard : layout.all())
    if (std::ranges::find(request.shards, shard) != request.shards.end())
      reading->plan.shards.push_back({shard});
  if (reading->plan.shards.empty())
    return term_.calls.respond(call, Failure{FailureCode::invalid_argument, "a cut needs a shard"});
  start(reading);
}

void ReadCoordinator::start(const Shared& reading) {
  // The range of a cut is rarely free.
  reading->gathering = Gathering(reading->plan.shards.size(), !reading->range);
  hold_round(reading);
}

void ReadCoordinator::hold_round(const Shared& reading) {
  reading->held.resize(reading->plan.shards.size());
  for (const Gathering::Request& asked : reading->gathering.next_round()) {
    const ShardPlan& next = reading->plan.shards[asked.index];
    auto done = [this, reading, index = asked.index,
                 attempt = reading->attempt](ShardResponse response) {
      if (attempt == reading->attempt) return gathered(reading, index, std::move(response));
      if (const auto* const held = std::get_if<Held>(&response))
        release(reading->plan.shards[index].shard, held->hold);
    };
    const ShardRequest request =
        HoldCall{next.reads,       reading->range,       reading->lifetime_ms,
                 reading->watched, reading->plan.tables, asked.no_wait_bytes};
    term_.effects.send(next.shard, encode_shard_request(request, reading->plan.splits),
                       reading->call.deadline, std::move(done));
  }
}

void ReadCoordinator::gathered(const Shared& reading, std::size_t index, ShardResponse response) {
  if (auto* const held = std::get_if<Held>(&response)) {
    reading->held[index] = {held->hold, held->position};
    ShardRead rows = std::move(held->read);
    response = std::move(rows);
  }
  Gathering::Response outcome = gathered_from(reading->plan.shards[index], std::move(response),
                                              reading->call.deadline - term_.host.now());
  switch (reading->gathering.record(index, std::move(outcome), reading->plan, reading->reads)) {
    case Gathering::Step::wait:
      return;
    case Gathering::Step::ask:
      return hold_round(reading);
    case Gathering::Step::evaluate:
      discard(reading, reading->reads.size());
      return ask_for_leases(reading);
    case Gathering::Step::retry:
      discard(reading, 0);
      return retry(reading);
    case Gathering::Step::fail:
      return give_up(reading, reading->gathering.failure());
  }
}

void ReadCoordinator::discard(const Shared& reading, std::size_t first) {
  ++reading->attempt;
  for (std::size_t at = first; at < reading->held.size(); ++at)
    if (reading->held[at].hold.serial != 0)
      release(reading->plan.shards[at].shard, reading->held[at].hold);
  reading->held.resize(first);
}

void ReadCoordinator::release(std::uint32_t shard, const UniqueId& hold) {
  // A hold whose release is lost ends with its lifetime.
  term_.effects.send(shard, ReleaseCall{hold}, term_.host.now() + release_timeout,
                     [](const ShardResponse&) {});
}

void ReadCoordinator::retry(const Shared& reading) {
  if (term_.host.now() >= reading->call.deadline)
    return term_.calls.respond(reading->call, holds_timed_out());
  reading->lost = false;
  reading->held.clear();
  reading->reads.clear();
  reading->ended.reset();
  reading->gathering.restart();
  hold_round(reading);
}

void ReadCoordinator::ask_for_leases(const Shared& reading) {
  const EndedCall request{leases_named_by(reading->plan, reading->reads), reading->range};
  if (request.leases.empty() && !request.range) return release_all(reading);
  // If this very term holds shard 0, the release of that hold confirms what it knows.
  const UniqueId& first = reading->held[0].hold;
  const TermFacts& facts = term_.host.facts();
  if (first.shard == 0 && facts.shard == 0 && first.era == facts.era && first.term == facts.term) {
    Outcome<EndedLeases> ended = find_ended_leases(term_, request);
    if (!ended) return give_up(reading, ended.error());
    reading->ended = std::move(*ended);
    return release_all(reading);
  }
  const bool needed = !request.range || reading->plan.shards[0].shard == 0;
  Instant deadline = reading->call.deadline;
  if (!needed) deadline = std::min(deadline, term_.host.now() + optional_lease_timeout);
  term_.effects.send(0, request, deadline, [this, reading, needed](ShardResponse response) {
    if (auto* const ended = std::get_if<EndedLeases>(&response))
      reading->ended = std::move(*ended);
    else if (needed)
      return give_up(reading, participant_failure(0, std::move(response)));
    release_all(reading);
  });
}

void ReadCoordinator::give_up(const Shared& reading, const Failure& failure) {
  term_.calls.respond(reading->call, failure);
  discard(reading, 0);
}

void ReadCoordinator::release_all(const Shared& reading) {
  reading->releasing = reading->held.size();
  for (std::size_t at = 0; at < reading->held.size(); ++at) {
    ReleaseCall request{reading->held[at].hold};
    if (reading->range) request.ended = reading->ended;
    term_.effects.send(reading->plan.shards[at].shard, request, term_.host.now() + release_timeout,
                       [this, reading](const ShardResponse& response) {
                         const auto* const verdict = std::get_if<Verdict>(&response);
                         if (verdict == nullptr || verdict->aborted) reading->lost = true;
                         if (--reading->releasing == 0) finish(reading);
                       });
  }
}

void ReadCoordinator::finish(const Shared& reading) {
  if (reading->lost) {
    reading->lifetime_ms = std::min(2 * reading->lifetime_ms, reader_lifetime_ms_max);
    return retry(reading);
  }
  Cut cut;
  for (const Held& held : reading->held) {
    cut.pins.push_back(held.hold);
    cut.positions.push_back(held.position);
  }
  if (reading->range) return term_.calls.respond(reading->call, std::move(cut));
  std::vector<ConditionTest> tests =
      costly_conditions(reading->txn, reading->plan, reading->reads, term_.journal.limits());
  if (tests.empty()) return respond(reading, {});
  auto done = [this, reading](const std::optional<TestedConditions>& tested) {
    if (!tested) return term_.calls.respond(reading->call, conditions_timed_out());
    respond(reading, *tested);
  };
  conditions_.test(std::move(tests), reading->call.deadline, std::move(done));
}

void ReadCoordinator::respond(const Shared& reading, const TestedConditions& tested) {
  const Environment environment{.leases = term_.leases,
                                .locks = term_.locks,
                                .ended = reading->ended.value_or(EndedLeases()),
                                .limits = term_.journal.limits(),
                                .tested = &tested};
  Evaluation evaluation = evaluate(reading->txn, reading->plan, reading->reads, environment);
  term_.calls.respond(reading->call, response_of(std::move(evaluation.outcome)));
}

}  // namespace ouro::strong
