#include "strong/leader/cut/cut_server.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

/// An expiry may wait for a transaction that the cut has deferred, so the pause gives way.
constexpr Duration blocked_expiry_wait = std::chrono::milliseconds(200);

}  // namespace

void CutServer::pause(CallHandle call, PauseCall request) {
  if (request.cut <= last_cut_) return term_.calls.respond(call, Verdict{true});
  // No other request holds these rows, but any hold on a range prevents a cutover.
  Claims claims{.ranges = {{rows_of(RowKind::split)}}};
  if (auto failure = term_.ownership.check(call, claims))
    return term_.calls.respond(call, *failure);
  end();
  last_cut_ = request.cut;
  const UniqueId id = term_.next_id();
  pause_ = Pause{id, call, term_.holds.restore(std::move(claims)), term_.host.now(),
                 std::chrono::milliseconds(request.lifetime_ms)};
  term_.pause.begin(std::move(request.range), [this, call, id] {
    if (pause_) pause_->drained = true;
    // The response counts only once the resume has confirmed it.
    term_.journal.after_commit(term_.journal.last(),
                               [this, call, id] { term_.calls.respond(call, Held{id}); });
  });
}

void CutServer::pin(CallHandle call, PinCall request) {
  if (!lasts(request.pause)) return term_.calls.respond(call, Verdict{true});
  if (request.watched) term_.journal.watch();
  Cut cut{.positions = {term_.journal.position()}};
  for (const bool logged : request.logged) {
    cut.pins.push_back(term_.next_id());
    if (logged) term_.pins.add({cut.pins.back(), term_.ownership.depth(), request.ended});
  }
  term_.journal.after_apply(
      [this, call, pinned = std::move(cut),
       ended = std::make_shared<const EndedLeases>(std::move(request.ended))] {
        for (const UniqueId& id : pinned.pins) reads_.pin_cut(id, ended);
        term_.calls.respond(call, pinned);
      });
}

void CutServer::resume(CallHandle call, const ResumeCall& request) {
  const bool lasted = lasts(request.pause);
  if (request.cut >= last_cut_) {
    last_cut_ = request.cut;
    end();
  }
  if (!lasted) return term_.calls.respond(call, Verdict{true});
  term_.calls.respond_read(call, term_.journal.last(), Verdict{false});
}

void CutServer::tick(Instant now) {
  term_.pause.tick(now);
  if (!pause_) return;
  const bool blocked = !pause_->drained && term_.remover.blocked();
  if (now - pause_->began >= (blocked ? blocked_expiry_wait : pause_->lifetime)) end();
}

void CutServer::end() {
  if (!pause_) return;
  term_.calls.respond(pause_->call, Verdict{true});  // unless it has its response
  term_.holds.release(pause_->hold);
  term_.pause.end();
  pause_.reset();
}

}  // namespace ouro::strong
