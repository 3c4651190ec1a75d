#include "strong/leader/calls.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t open_call_bytes_max = std::size_t{32} << 20;
constexpr std::size_t open_call_overhead = 1024;

}  // namespace

CallHandle Calls::open(Respond respond, std::size_t size, Instant now, Instant deadline) {
  using std::chrono::milliseconds;
  size += open_call_overhead;
  bytes_ += size;
  memory_.charge(size);
  open_.emplace_hint(open_.end(), ++last_id_, OpenCall{std::move(respond), size});
  // Deadlines are noticed at ticks, so the margin is more than one tick.
  const Duration left = std::max(deadline - now, Duration::zero());
  const Duration margin = std::clamp<Duration>(left / 10, milliseconds(80), milliseconds(250));
  return {last_id_, deadline - std::min(margin, left / 2)};
}

bool Calls::full() const { return bytes_ > open_call_bytes_max; }

void Calls::park(CallHandle call) {
  const auto found = open_.find(call.id);
  if (found == open_.end()) return;
  memory_.release(found->second.size);
  bytes_ -= std::exchange(found->second.size, 0);
}

bool Calls::hold_rows(CallHandle call, std::size_t bytes) {
  const auto found = open_.find(call.id);
  if (found == open_.end()) return true;
  set_held(found->second, bytes);
  return bytes <= open_call_overhead || !memory_.exhausted();
}

void Calls::set_held(OpenCall& call, std::size_t bytes) {
  memory_.release(std::exchange(call.held, bytes));
  memory_.charge(bytes);
}

void Calls::respond(CallHandle call, const ShardResponse& response) {
  finish(call.id, encode_shard_response(response));
}

void Calls::depends_on(CallHandle call, Ticket ticket) {
  if (const auto found = open_.find(call.id); found != open_.end()) found->second.ticket = ticket;
}

void Calls::respond_written(CallHandle call, Ticket ticket, const ShardResponse& response) {
  SharedBytes bytes = encode_shard_response(response);
  if (const auto found = open_.find(call.id); found != open_.end()) {
    found->second.ticket = ticket;
    set_held(found->second, bytes.size());
  }
  journal_.after_commit(ticket,
                        [this, id = call.id, bytes = std::move(bytes)] { finish(id, bytes); });
}

void Calls::respond_read(CallHandle call, Ticket seen, const ShardResponse& response) {
  const auto found = open_.find(call.id);
  if (found == open_.end()) return;
  SharedBytes bytes = encode_shard_response(response);
  found->second.size += bytes.size();
  bytes_ += bytes.size();
  memory_.charge(bytes.size());
  set_held(found->second, 0);
  journal_.confirm(seen, [this, id = call.id, bytes = std::move(bytes)] { finish(id, bytes); });
}

void Calls::stop(Ticket proposed) {
  for (auto& [id, call] : std::exchange(open_, {})) {
    memory_.release(call.size + call.held);
    if (call.ticket == 0 || call.ticket > proposed)
      call.respond(Error{ErrorCode::not_leader, "the shard's leader has changed"});
    else
      call.respond(Error{ErrorCode::connection_lost, "it lost its leadership during the write"});
  }
  bytes_ = 0;
}

void Calls::finish(std::uint64_t id, SharedBytes response) {
  auto call = open_.extract(id);
  if (call.empty()) return;
  bytes_ -= call.mapped().size;
  memory_.release(call.mapped().size + call.mapped().held);
  call.mapped().respond(std::move(response));
}

Failure leader_memory_exhausted() {
  return {FailureCode::overloaded,
          "the shard's node has too many pending writes; retry later, or run fewer writes on "
          "large values at once"};
}

}  // namespace ouro::strong
