#include "kv/transfer/transfer_receiver.hpp"

#include "base/check.hpp"
#include "kv/transfer/arc_pull.hpp"
#include "kv/transfer/arc_seed.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration rest_least = 30s;
constexpr int rest_share = 10;
constexpr Duration rest_most = 5min;

}  // namespace

Duration rest_after(const Error& why, Duration took) {
  if (is_transient(why.code) || why.code == ErrorCode::stale_epoch) return {};
  return std::clamp<Duration>(took * rest_share, rest_least, rest_most);
}

Status TransferReceiver::claim(ArcId arc) {
  if (under_way_.insert(arc).second) return {};
  return Error{ErrorCode::busy, "the arc is already being moved or removed here"};
}

Task<Result<Pulled>> TransferReceiver::pull(PullOrder order, bool* source_failed) {
  const ArcId arc = order.arc;
  if (parts_.home.state().dropping(arc)) {  // it came back before its removal had ended
    const Status dropped = co_await drop(arc);
    if (!dropped) co_return dropped.error();
  }
  if (const Status claimed = claim(arc); !claimed) co_return claimed.error();
  ArcPull running(parts_, state_, std::move(order));
  Result<Pulled> pulled = co_await running.run();
  under_way_.erase(arc);
  if (!pulled && source_failed != nullptr) *source_failed = running.source_failed();
  // R13: on the word of this result, the source may drop its copy.
  check(!pulled || pulled->stream_needed || pulled->clock.covers(pulled->fence_clock));
  co_return pulled;
}

Task<Status> TransferReceiver::seed(PullOrder order) {
  const ArcId arc = order.arc;
  if (const Status claimed = claim(arc); !claimed) co_return claimed;
  ArcSeed copy(parts_, arc, order.epoch);
  ArcPull running(parts_, state_, std::move(order));
  const Status seeded = co_await running.fill(copy);
  under_way_.erase(arc);
  if (seeded) co_return seeded;
  copy.abandon();
  // If this fails, the marker stays, and the loop's upkeep tries again and reports why.
  if (parts_.home.state().dropping(arc)) static_cast<void>(co_await drop(arc));
  co_return seeded;
}

Task<void> TransferReceiver::end() {
  state_.ending = true;
  co_return;
}

ArcSnapshot TransferReceiver::latest(ArcId arc) const {
  return {&parts_.db, nullptr, parts_.metadata.view(), arc};
}

}  // namespace ouro::kv
