#include "strong/model/gathering.hpp"

#include "base/check.hpp"
#include "strong/model/evaluate.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::strong {
namespace {

/// Of the responses to one round, divided evenly among its shards.
constexpr std::size_t round_bytes_max = std::size_t{32} << 20;
constexpr std::size_t gathered_row_overhead = 32;
/// The attempt after these waits for every shard, and so cannot be refused.
constexpr unsigned refused_attempts_max = 3;
/// Per attempt. Many refusals usually have one cause, which is gone once any of them is granted.
constexpr std::size_t awaited_refusals_max = 4;

}  // namespace

Gathering::Gathering(std::size_t shards, bool parallel) : shards_(shards) {
  for (Shard& shard : shards_) shard.waits = !parallel;
  shards_.front().waits = true;
}

std::vector<Gathering::Request> Gathering::next_round() {
  const std::size_t unasked = count(State::unasked);
  check(unasked > 0);
  std::vector<Request> round;
  for (std::size_t at = 0; at < shards_.size(); ++at) {
    if (shards_[at].state != State::unasked) continue;
    if (shards_[at].waits || (unasked == 1 && at + 1 == shards_.size())) {
      round.assign(1, Request{at, 0});
      break;
    }
    round.push_back({at, static_cast<std::uint32_t>(round_bytes_max / unasked)});
  }
  for (const Request& request : round) shards_[request.index].state = State::asked;
  return round;
}

Gathering::Step Gathering::record(std::size_t index, Response response, const TxnPlan& plan,
                                  std::vector<ShardRead>& reads) {
  if (ended_) return Step::wait;
  Shard& shard = shards_.at(index);
  check(shard.state == State::asked);
  shard.state = std::holds_alternative<ShardRead>(response) ? State::read : State::refused;
  if (std::holds_alternative<Failure>(response)) shard.state = State::failed;
  shard.response = std::move(response);
  const Step step = advance(plan, reads);
  ended_ = step != Step::wait && step != Step::ask;
  return step;
}

// Responses count in ascending order, so a receipt is replayed whatever the higher shards do.
Gathering::Step Gathering::advance(const TxnPlan& plan, std::vector<ShardRead>& reads) {
  while (shards_[reads.size()].state == State::read) {
    reads.push_back(std::get<ShardRead>(std::move(shards_[reads.size()].response)));
    if (reads.size() == shards_.size() || is_conclusive(plan, reads)) return Step::evaluate;
  }
  const State next = shards_[reads.size()].state;
  if (next == State::failed) return Step::fail;
  const auto has_receipt = [](const ShardPlan& shard) { return !shard.reads.receipt.empty(); };
  if (next == State::refused &&
      std::ranges::any_of(std::span(plan.shards).subspan(reads.size()), has_receipt))
    return Step::retry;
  if (count(State::asked) > 0) return Step::wait;
  if (count(State::failed) > 0) return Step::fail;
  return count(State::refused) > 0 ? Step::retry : Step::ask;
}

void Gathering::restart() {
  if (count(State::refused) > 0) ++refused_attempts_;
  std::size_t refusals = 0;
  for (Shard& shard : shards_) {
    const bool awaited = shard.state == State::refused && ++refusals <= awaited_refusals_max;
    shard.waits = shard.waits || awaited || refused_attempts_ >= refused_attempts_max;
    shard.state = State::unasked;
    shard.response.emplace<Refusal>();
  }
  ended_ = false;
}

Failure Gathering::failure() const {
  const auto failed = std::ranges::find(shards_, State::failed, &Shard::state);
  check(failed != shards_.end());
  return std::get<Failure>(failed->response);
}

std::size_t Gathering::count(State state) const {
  return static_cast<std::size_t>(std::ranges::count(shards_, state, &Shard::state));
}

std::size_t gathered_size(const ShardRead& read) {
  const auto row_size = [](const KeyRow& row) {
    return gathered_row_overhead + row.content_type.size() + row.meta.size() + row.value.size();
  };
  std::size_t size = 0;
  for (const KeyState& state : read.keys) size += row_size(state.row);
  for (const RangedKey& each : read.ranged) size += each.key.size() + row_size(each.state.row);
  if (read.indexed)
    for (const IndexedKey& each : read.indexed->keys) size += each.entries.bytes();
  return size;
}

bool exceeds_share(const ShardRead& read, std::uint32_t no_wait_bytes) {
  return no_wait_bytes != 0 && gathered_size(read) > no_wait_bytes;
}

}  // namespace ouro::strong
