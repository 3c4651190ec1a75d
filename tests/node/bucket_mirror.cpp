#include "tests/node/bucket_mirror.hpp"

#include "runtime/coroutine.hpp"

#include <optional>

namespace ouro::node {

Task<bool> BucketMirror::follow(NodeId at, Duration time) {
  kv::Watch request{bucket_, "", cursor_, {}};
  request.values = true;
  std::optional<SimCluster::Heard> heard = co_await cluster_.watch(at, std::move(request), time);
  if (!heard) co_return false;
  if (heard->resync || heard->ended) {
    cursor_ = "0";
    values_.clear();
    co_return false;
  }
  cursor_ = std::move(heard->cursor);
  for (const kv::ChangeEvent& event : heard->events) {
    const Name name{event.key, event.member.value_or("")};
    if (!event.exists)
      values_.erase(name);
    else
      values_[name] = event.values.empty() ? "" : event.values.front().value.view();
  }
  co_return heard->events.empty();
}

}  // namespace ouro::node
