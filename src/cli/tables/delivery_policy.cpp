#include "cli/tables/delivery_policy.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <bit>
#include <set>
#include <string>

namespace ouro::cli {

std::chrono::milliseconds delivery_backoff(unsigned repeats) {
  return std::chrono::milliseconds(std::min(50 << std::min(repeats, 16U), 10'000));
}

void HandlerHealth::note(const HandlerOutcome& outcome, DeliveryTime sent, DeliveryTime now) {
  if (outcome.handled > 0) accepted = std::max(accepted, sent);
  if (outcome.failure == HandlerFailure::no_response) no_response = std::max(no_response, now);
}

bool DeliveryPolicy::wants_records() const {
  if (pending_.empty()) return true;
  if (!retries_ || !failures_.suspect || find_probe(failures_.next_probe)) return false;
  std::size_t bytes = 0;
  for (const nlohmann::json& record : pending_)
    bytes += record.at("dynamodb").at("SizeBytes").get<std::size_t>();
  return pending_.size() < lookahead_records && bytes < lookahead_bytes;
}

void DeliveryPolicy::append(StreamRecords records) {
  pending_.insert(pending_.end(), records.begin(), records.end());
}

DeliveryPolicy::Request DeliveryPolicy::next(const HandlerHealth& health, DeliveryTime now) const {
  check(!pending_.empty());
  if (!failures_.suspect) return {0, std::min(batch_, pending_.size())};
  if (!retries_) return {0, 1};
  // The suspect gets a turn after 0, 7, 11, 13, 14, 19... inconclusive requests. With a fixed
  // period, one record could crash the handler every time, and the others would only ever meet its
  // restart.
  const bool probes_turn = std::popcount(failures_.inconclusive) % 3 != 0;
  if (probes_turn && !counts(failures_.last, health, now)) {
    if (const auto untried = find_probe(failures_.next_probe)) return {*untried, 1};
    if (const auto tried = find_probe(0)) return {*tried, 1};
  }
  return {0, 1, failures_.last == HandlerFailure::no_response};
}

DeliveryPolicy::Verdict DeliveryPolicy::record(const Attempt& attempt) {
  if (const std::size_t handled = attempt.outcome.handled; handled > 0) {
    if (handled == batch_ && batch_ < batch_max_) ++batch_;
    remove(attempt.request.first, handled);
    if (attempt.outcome.failure == HandlerFailure::named) {
      suspect_oldest();
      failures_.last = HandlerFailure::named;
    }
    return {};
  }
  if (note_failure(attempt)) {
    const unsigned earlier = failures_.counted++;
    return {std::max(counted_retry_interval, delivery_backoff(earlier)), earlier >= *retries_};
  }
  std::chrono::milliseconds pause = delivery_backoff(failures_.repeats++);
  if (failures_.rejected_since) {
    const auto left = *failures_.rejected_since + rejection_grace - attempt.ended;
    if (left.count() > 0) pause = std::min(pause, std::chrono::ceil<decltype(pause)>(left));
  }
  return {pause};
}

std::optional<std::size_t> DeliveryPolicy::find_probe(std::size_t from) const {
  std::set<std::string> keys;
  for (std::size_t at = 0; at < pending_.size(); ++at) {
    const bool is_oldest = keys.insert(pending_[at].at("dynamodb").at("Keys").dump()).second;
    if (is_oldest && at > 0 && at >= from) return at;
  }
  return std::nullopt;
}

bool DeliveryPolicy::counts(HandlerFailure failure, const HandlerHealth& health,
                            DeliveryTime now) const {
  if (failure == HandlerFailure::named) return true;
  if (failures_.last == HandlerFailure::none) return false;
  // The evidence must also follow any crash that a record of another shard has caused.
  if (failure == HandlerFailure::no_response)
    return health.accepted > std::max(failures_.last_time, health.no_response);
  if (!failures_.rejected_since) return false;
  // Each rejection needs new evidence, as long as a probe can get it.
  const DeliveryTime since = find_probe(0) ? failures_.last_time : *failures_.rejected_since;
  return health.accepted > since || now - *failures_.rejected_since >= rejection_grace;
}

bool DeliveryPolicy::note_failure(const Attempt& attempt) {
  const HandlerFailure failure = attempt.outcome.failure;
  if (failure == HandlerFailure::unavailable) {
    failures_.last_time = attempt.ended;
    failures_.rejected_since.reset();
    return false;
  }
  if (failures_.suspect) ++failures_.inconclusive;
  if (attempt.request.first > 0) {
    failures_.next_probe = attempt.request.first + 1;
    return false;
  }
  const std::size_t count = attempt.request.count;
  const bool counted = retries_ && count == 1 && counts(failure, attempt.health, attempt.ended);
  if ((count == 1 || failure == HandlerFailure::named) && (counted || !failures_.suspect)) {
    suspect_oldest();
  } else if (count > 1 && failures_.last != HandlerFailure::none) {
    batch_ = count / 2;
    failures_.repeats = 0;
  }
  failures_.last = failure;
  failures_.last_time = attempt.ended;
  if (failure != HandlerFailure::rejected)
    failures_.rejected_since.reset();
  else if (!failures_.rejected_since)
    failures_.rejected_since = attempt.ended;
  return counted;
}

void DeliveryPolicy::suspect_oldest() {
  failures_.suspect = true;
  failures_.inconclusive = 1;
  failures_.repeats = 0;
}

void DeliveryPolicy::remove(std::size_t first, std::size_t count) {
  const auto begin = pending_.begin() + static_cast<std::ptrdiff_t>(first);
  pending_.erase(begin, begin + static_cast<std::ptrdiff_t>(count));
  if (first == 0) {
    failures_ = {};
    return;
  }
  failures_.next_probe = first;
  failures_.inconclusive = 0;
  failures_.repeats = 0;
}

}  // namespace ouro::cli
