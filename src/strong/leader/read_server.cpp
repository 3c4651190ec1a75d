#include "strong/leader/read_server.hpp"

#include "strong/leader/cut/pinned_rows.hpp"
#include "strong/model/gathering.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration pin_idle_max = std::chrono::seconds(60);
/// Beyond it, a cut whose list is finished is lost, or else the one that was used least recently.
constexpr std::size_t pins_max = 1024;
/// Of the values that readers have. The last reader may exceed it, and small reads do not count.
constexpr std::size_t held_value_bytes_max = std::size_t{8} << 20;
constexpr std::size_t small_held_read = std::size_t{32} << 10;

std::size_t held_value_bytes(const ShardRead& read) {
  std::size_t bytes = 0;
  for (const KeyState& state : read.keys) bytes += state.row.value.size();
  for (const RangedKey& each : read.ranged) bytes += each.key.size() + each.state.row.value.size();
  return bytes;
}

Failure held_read_timed_out() {
  return {FailureCode::overloaded,
          "the timeout expired before the shard could read the values; retry later, or run fewer "
          "transactions on large values at once"};
}

}  // namespace

void ReadServer::hold(CallHandle call, HoldCall request) {
  const UniqueId id = term_.next_id();
  Claims claims = claims_of(request.reads);
  if (request.range) claims.ranges.push_back({rows_of(*request.range)});
  if (auto failure = term_.ownership.check(call, claims))
    return term_.calls.respond(call, *failure);
  if (request.no_wait_bytes != 0 && !term_.holds.is_free(request.reads))
    return term_.calls.respond(call, Verdict{true});
  if (request.watched) term_.journal.watch();
  auto done = [this, call, id, request = std::move(request)](bool held) {
    if (held) return granted(call, id, request);
    drop(id);
    term_.calls.respond(call, holds_not_granted(term_.host.now(), call.deadline));
  };
  holds_[id].hold = term_.holds.acquire(std::move(claims), call.deadline, std::move(done));
}

void ReadServer::granted(CallHandle call, const UniqueId& id, const HoldCall& request) {
  holds_.at(id).expires = term_.host.now() + std::chrono::milliseconds(request.lifetime_ms);
  // The response needs no barrier: it counts only once the release has confirmed it.
  const FeedPosition position = term_.journal.position();
  if (request.range) {
    term_.journal.after_apply([this, call, id, position] {
      if (holds_.contains(id)) keep(id, pin_now());
      term_.calls.respond(call, Held{id, position});
    });
    return;
  }
  holds_.at(id).expires = call.deadline;  // its lifetime begins with the response
  read({call, id, position, request});
}

void ReadServer::read(HeldRead reader) {
  const auto shared = std::make_shared<HeldRead>(std::move(reader));
  term_.reader.read(shared->request.reads, [this, shared](Result<SeenRows> seen) {
    finish_read(std::move(*shared), std::move(seen));
  });
}

// Memory is awaited like a hold, in the order of Gathering, so it adds no deadlock.
void ReadServer::finish_read(HeldRead reader, Result<SeenRows> seen) {
  const auto refuse = [&](const ShardResponse& response) {
    drop(reader.id);
    term_.calls.respond(reader.call, response);
  };
  const HoldCall& request = reader.request;
  if (!seen) return refuse(storage_failure(seen.error()));
  if (!holds_.contains(reader.id)) return refuse(held_read_timed_out());
  if (auto failure = term_.remover.check_overdue(reader.call, request.reads, seen->read))
    return refuse(*failure);
  if (exceeds_share(seen->read, request.no_wait_bytes)) return refuse(Verdict{true});
  ReaderHold& held = holds_.at(reader.id);
  reader.bytes = held_value_bytes(seen->read);
  if (held.reserved == 0 && reader.bytes > small_held_read) {
    if (reserved_ >= held_value_bytes_max) {
      if (request.no_wait_bytes != 0) return refuse(Verdict{true});
      return waiting_.push_back(std::move(reader));
    }
    held.reserved = reader.bytes;
    reserved_ += reader.bytes;
  }
  held.expires = term_.host.now() + std::chrono::milliseconds(request.lifetime_ms);
  term_.calls.respond(reader.call, Held{reader.id, reader.position, std::move(seen->read)});
}

void ReadServer::resume_reads() {
  for (; !waiting_.empty() && reserved_ < held_value_bytes_max; waiting_.pop_front()) {
    HeldRead& first = waiting_.front();
    if (const auto held = holds_.find(first.id); held != holds_.end()) {
      held->second.reserved = first.bytes;
      reserved_ += first.bytes;
    }
    read(std::move(first));
  }
}

void ReadServer::release(CallHandle call, ReleaseCall request) {
  const auto found = holds_.find(request.hold);
  if (found == holds_.end() || found->second.expires == Instant::max())
    return term_.calls.respond(call, Verdict{true});
  drop(request.hold);
  if (const auto pin = pins_.find(request.hold); pin != pins_.end() && request.ended)
    pin->second.ended = std::make_shared<const EndedLeases>(std::move(*request.ended));
  term_.calls.respond_read(call, term_.journal.last(), Verdict{false});
}

void ReadServer::page(CallHandle call, PageCall request) {
  if (!request.pin || request.brief) return pages_.read(call, std::move(request));
  use_logged(*request.pin);
  const auto found = pins_.find(*request.pin);
  if (found == pins_.end())
    return term_.calls.respond(
        call,
        Failure{FailureCode::cursor_too_old,
                "the snapshot was idle for 60 seconds, was lost with a leader, or gave way to " +
                    std::to_string(pins_max) + " other unfinished ones; start again"});
  found->second.used = term_.host.now();
  found->second.finished = false;
  const Pin& pin = found->second;
  pages_.read_cut(call, std::move(request),
                  {.snapshot = pin.snapshot, .ended = pin.ended, .owned = pin.owned});
}

void ReadServer::unpin(CallHandle call, const UnpinCall& request) {
  if (const auto found = pins_.find(request.pin); found != pins_.end())
    found->second.finished = true;
  if (term_.pins.release(request.pin))
    return term_.calls.respond_written(call, term_.journal.last(), Acknowledged());
  term_.calls.respond(call, Acknowledged());
}

void ReadServer::tick(Instant now) {
  waiting_.remove_if([&](const HeldRead& reader) {
    if (reader.call.deadline > now) return false;
    term_.calls.respond(reader.call, held_read_timed_out());
    return true;
  });
  for (auto at = holds_.begin(); at != holds_.end();) {
    const auto [id, held] = *at++;
    if (held.expires > now) continue;
    drop(id);
    pins_.erase(id);
  }
  std::erase_if(pins_, [now](const auto& pin) { return now - pin.second.used > pin_idle_max; });
}

void ReadServer::pin_cut(const UniqueId& id, std::shared_ptr<const EndedLeases> ended) {
  Pin pin = pin_now();
  pin.ended = std::move(ended);
  keep(id, std::move(pin));
}

void ReadServer::use_logged(const UniqueId& id) {
  const LoggedPins::Pin* const logged = term_.pins.use(id);
  if (logged == nullptr || pins_.contains(id)) return;
  keep(id, {snapshot_at_pin(term_.effects.rows(), logged->number), term_.host.now(),
            term_.ownership.filter_at(logged->row.depth),
            std::make_shared<const EndedLeases>(logged->row.ended)});
}

ReadServer::Pin ReadServer::pin_now() const {
  return {term_.effects.rows().snapshot(), term_.host.now(), term_.ownership.filter()};
}

void ReadServer::keep(const UniqueId& id, Pin pin) {
  if (pins_.size() >= pins_max)
    pins_.erase(std::min_element(pins_.begin(), pins_.end(), [](const auto& a, const auto& b) {
      return std::pair(!a.second.finished, a.second.used) <
             std::pair(!b.second.finished, b.second.used);
    }));
  pins_.emplace(id, std::move(pin));
}

void ReadServer::drop(const UniqueId& id) {
  const auto held = holds_.extract(id);
  if (held.empty()) return;
  term_.holds.release(held.mapped().hold);
  reserved_ -= held.mapped().reserved;
  resume_reads();
}

}  // namespace ouro::strong
