#include "strong/leader/delivery.hpp"

#include "base/check.hpp"
#include "strong/model/encoding.hpp"

#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration delivery_timeout = std::chrono::seconds(2);

}  // namespace

void Delivery::add(DecisionRow decision, Ticket ticket, WritePause::Pass pass) {
  const UniqueId attempt = decision.attempt;
  const std::size_t parts = decision.parts.size();
  const bool first =
      decisions_.emplace(attempt, Undelivered{std::move(decision), parts, pass}).second;
  check(first && parts > 0);  // a recorded decision never changes
  term_.pause.retain(pass);
  term_.journal.after_commit(ticket, [this, attempt, parts] {
    for (std::size_t part = 0; part < parts; ++part) send(decisions_.at(attempt), part);
  });
}

const DecisionRow* Delivery::find(const UniqueId& attempt) const {
  const auto found = decisions_.find(attempt);
  return found == decisions_.end() ? nullptr : &found->second.decision;
}

void Delivery::tick() {
  for (auto& [attempt, undelivered] : decisions_)
    for (const std::size_t part : std::exchange(undelivered.failed, {})) send(undelivered, part);
}

void Delivery::send(const Undelivered& undelivered, std::size_t part) {
  const DecisionRow& decision = undelivered.decision;
  term_.effects.send(decision.parts[part].shard,
                     ResolveCall{decision.attempt, decision.parts[part]},
                     term_.host.now() + delivery_timeout,
                     [this, attempt = decision.attempt, part](const ShardResponse& response) {
                       delivered(attempt, part, std::holds_alternative<Acknowledged>(response));
                     });
}

void Delivery::delivered(const UniqueId& attempt, std::size_t part, bool acknowledged) {
  Undelivered& undelivered = decisions_.at(attempt);
  if (!acknowledged) return undelivered.failed.push_back(part);
  if (--undelivered.unacknowledged > 0) return;
  term_.journal.write({delete_row(row_key(RowKind::decision, to_bytes(attempt)))});
  term_.pause.release(undelivered.pass);
  decisions_.erase(attempt);
}

}  // namespace ouro::strong
