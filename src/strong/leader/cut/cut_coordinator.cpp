#include "strong/leader/cut/cut_coordinator.hpp"

#include "strong/leader/coordinator.hpp"
#include "strong/leader/lease_server.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::strong {
namespace {

/// A pause may last this multiple of the time of the previous attempt, within the bounds below.
constexpr int pause_lifetime_factor = 3;
constexpr Duration pause_lifetime_min = std::chrono::seconds(1);
constexpr Duration pause_lifetime_max = std::chrono::seconds(8);
/// After an attempt that has failed, writers get as much time as it took, up to this.
constexpr Duration cut_rest_max = std::chrono::seconds(1);
constexpr Duration cut_call_timeout = std::chrono::seconds(2);
constexpr unsigned cut_lapses_max = 3;

KeyRange enclosing_range(const KeyRange& a, const KeyRange& b) {
  KeyRange both{std::min(a.start, b.start)};
  if (!a.end.empty() && !b.end.empty()) both.end = std::max(a.end, b.end);
  return both;
}

}  // namespace

void CutCoordinator::cut(CallHandle call, CutCall request, const KeyLayout& layout) {
  const bool in_rounds = request.logged || request.shards.size() > 1;
  if (!in_rounds || term_.shard() != 0 || request.shards != layout.all())
    return by_holds_.cut(call, std::move(request), layout);
  if (request.logged) request.range = {};
  waiting_.push_back({call, std::move(request), layout.splits});
  start();
}

void CutCoordinator::tick(Instant now) {
  const auto expire = [this, now](const Waiter& waiter) {
    if (waiter.call.deadline <= now) term_.calls.respond(waiter.call, timed_out());
    return waiter.call.deadline <= now;
  };
  std::ranges::for_each(batch_, expire);
  std::erase_if(waiting_, expire);
  start();
}

void CutCoordinator::start() {
  if (round_ != Round::none || waiting_.empty() || term_.host.now() < rest_until_) return;
  range_ = waiting_.front().request.range;
  const Splits splits = waiting_.front().splits;
  while (!waiting_.empty() && batch_.size() < cut_batch_max && waiting_.front().splits == splits) {
    range_ = enclosing_range(range_, waiting_.front().request.range);
    batch_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  for (const std::uint32_t number : batch_.front().request.shards) shards_.push_back({number});
  // Repeats the last resume as a probe, so that no writer is paused while a shard is down.
  resume_all(Round::probe);
}

void CutCoordinator::pause_all() {
  begin_round(Round::pause);
  id_ = term_.next_id();
  began_ = term_.host.now();
  lifetime_ = std::clamp(lifetime_, pause_lifetime_min, pause_lifetime_max);
  const auto lifetime_ms = static_cast<std::uint32_t>(lifetime_ / std::chrono::milliseconds(1));
  const ShardRequest request = PauseCall{id_, range_, lifetime_ms};
  for (std::size_t at = 0; at < shards_.size(); ++at) send(at, request, began_ + lifetime_);
}

void CutCoordinator::pin_all() {
  // If this very term has paused shard 0, its resume confirms what it knows of the leases.
  const UniqueId& own = shards_.front().pause;
  if (own.era != id_.era || own.term != id_.term) return abandon(Verdict{true});
  Outcome<EndedLeases> ended = find_ended_leases(term_, {.range = range_});
  if (!ended) return abandon(ended.error());
  PinCall request{.ended = std::move(*ended)};
  for (const Waiter& waiter : batch_) {
    request.logged.push_back(waiter.request.logged);
    request.watched = request.watched || waiter.request.watched;
  }
  begin_round(Round::pin);
  for (std::size_t at = 0; at < shards_.size(); ++at) {
    request.pause = shards_[at].pause;
    send(at, request, term_.host.now() + lifetime_);
  }
}

void CutCoordinator::resume_all(Round round) {
  begin_round(round);
  const Duration timeout_max = round == Round::probe ? cut_call_timeout : pause_lifetime_max;
  const Instant deadline = term_.host.now() + std::clamp(lifetime_, cut_call_timeout, timeout_max);
  for (std::size_t at = 0; at < shards_.size(); ++at)
    send(at, ResumeCall{id_, shards_[at].pause}, deadline);
}

void CutCoordinator::begin_round(Round round) {
  round_ = round;
  ++rounds_;
  for (Shard& shard : shards_) shard.responded = false;
}

void CutCoordinator::send(std::size_t index, const ShardRequest& request, Instant deadline) {
  const std::uint32_t number = shards_[index].number;
  auto done = [this, index, number, sent_in = rounds_](ShardResponse response) {
    if (sent_in != rounds_) {
      if (const auto* const pinned = std::get_if<Cut>(&response)) unpin(number, *pinned);
      return;
    }
    if (!accept(shards_[index], response)) return abandon(response);
    shards_[index].responded = true;
    if (std::ranges::all_of(shards_, &Shard::responded)) end_round();
  };
  term_.effects.send(number, encode_shard_request(request, batch_.front().splits), deadline,
                     std::move(done));
}

bool CutCoordinator::accept(Shard& shard, ShardResponse& response) const {
  if (round_ == Round::pause) {
    const auto* const held = std::get_if<Held>(&response);
    if (held != nullptr) shard.pause = held->hold;
    return held != nullptr;
  }
  if (round_ == Round::pin) {
    if (auto* const pinned = std::get_if<Cut>(&response)) shard.pinned = std::move(*pinned);
    return shard.pinned.pins.size() == batch_.size() && shard.pinned.positions.size() == 1;
  }
  const auto* const verdict = std::get_if<Verdict>(&response);
  return verdict != nullptr && (round_ == Round::probe || !verdict->aborted);
}

void CutCoordinator::end_round() {
  if (round_ == Round::probe) return pause_all();
  if (round_ == Round::pause) return pin_all();
  if (round_ == Round::pin) return resume_all(Round::resume);
  for (std::size_t at = 0; at < batch_.size(); ++at) {
    if (batch_[at].call.deadline <= term_.host.now()) {
      term_.calls.respond(batch_[at].call, timed_out());
      for (const Shard& shard : shards_) unpin(shard.number, {.pins = {shard.pinned.pins[at]}});
      continue;
    }
    Cut taken;
    for (const Shard& shard : shards_) {
      taken.pins.push_back(shard.pinned.pins[at]);
      taken.positions.push_back(shard.pinned.positions.front());
    }
    term_.calls.respond(batch_[at].call, std::move(taken));
  }
  lifetime_ = pause_lifetime_factor * (term_.host.now() - began_);
  end_attempt();
  start();
}

// The next tick or request starts the next attempt.
void CutCoordinator::abandon(const ShardResponse& response) {
  const Instant now = term_.host.now();
  const auto* const failure = std::get_if<Failure>(&response);
  for (Waiter& waiter : batch_) {
    if (failure != nullptr && !failure->indeterminate)
      term_.calls.respond(waiter.call, *failure);
    else if (waiter.call.deadline <= now)
      term_.calls.respond(waiter.call, timed_out());
    else if (failure == nullptr && ++waiter.lapses == cut_lapses_max)
      by_holds_.cut(waiter.call, waiter.request, term_.layout.with(waiter.splits));
    else
      waiting_.push_back(waiter);
  }
  if (round_ != Round::probe) {
    lifetime_ = pause_lifetime_factor * (now - began_);
    rest_until_ = now + std::min(now - began_, cut_rest_max);
    if (round_ != Round::resume) resume_all(Round::resume);
  }
  for (const Shard& shard : shards_) unpin(shard.number, shard.pinned);
  end_attempt();
}

void CutCoordinator::end_attempt() {
  batch_.clear();
  shards_.clear();
  begin_round(Round::none);
}

void CutCoordinator::unpin(std::uint32_t shard, const Cut& pinned) {
  // A pin whose request is lost ends when it has been idle.
  for (const UniqueId& pin : pinned.pins)
    term_.effects.send(shard, UnpinCall{pin}, term_.host.now() + cut_call_timeout,
                       [](const ShardResponse&) {});
}

Failure CutCoordinator::timed_out() const {
  const auto silent = std::ranges::find(shards_, false, &Shard::responded);
  if (silent != shards_.end()) return shard_timed_out(silent->number);
  return {FailureCode::no_leader,
          "the timeout expired before all shards had taken the snapshot; raise it, or check that "
          "every shard of the bucket has a leader"};
}

}  // namespace ouro::strong
