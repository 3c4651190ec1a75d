#include "kv/replica/homes.hpp"
#include "kv/flow/value_throttle.hpp"

#include <algorithm>
#include <span>

namespace ouro::kv {
namespace {

std::size_t written_bytes(const LocalWrite& write) {
  return write.value && !write.elsewhere ? size_of(*write.value) : 0;
}

std::size_t written_bytes(const AddressedFrame& told) { return bytes_of(told.frame); }

/// What ValueThrottle needs to know of writes that are committed together.
struct WriteDemand {
  template <class Write>
  explicit WriteDemand(std::span<const Write> writes) : deadline(writes.front().deadline) {
    for (const Write& write : writes) {
      const std::size_t size = written_bytes(write);
      bytes += size;
      largest = std::max(largest, size);
    }
  }

  std::size_t bytes = 0;
  std::size_t largest = 0;
  Instant deadline;
};

template <class T>
Task<T> write_when_admitted(Homes::Home home, WriteDemand demand, Task<T> write) {
  const ByteSemaphore::Permit permit =
      co_await home.throttle->admit_write(home.loop->clock(), demand.bytes, demand.deadline);
  co_return co_await std::move(write);
}

template <class T>
Task<T> throttled(const Homes::Home& home, WriteDemand demand, Task<T> write) {
  if (home.throttle == nullptr || !home.throttle->applies_to(demand.bytes, demand.largest))
    return write;
  return write_when_admitted(home, demand, std::move(write));
}

}  // namespace

Task<Result<Coordinated>> Homes::coordinate(LocalWrite write) {
  const ArcId arc = write.arc;
  const WriteDemand demand(std::span<const LocalWrite>(&write, 1));
  return at_home(
      arc, throttled(home(arc), demand, home(arc).store->writer().coordinate(std::move(write))));
}

Task<void> Homes::coordinate_all(std::vector<LocalWrite> writes, ProgressHandler progress) {
  const ArcId arc = writes.front().arc;
  const WriteDemand demand{std::span<const LocalWrite>(writes)};
  auto task = home(arc).store->writer().coordinate_all(std::move(writes), std::move(progress));
  return at_home(arc, throttled(home(arc), demand, std::move(task)));
}

Task<std::vector<FrameResult>> Homes::apply_all(std::vector<AddressedFrame> frames,
                                                engine::Durability durability) {
  const ArcId arc = frames.front().arc;
  const WriteDemand demand{std::span<const AddressedFrame>(frames)};
  auto task = home(arc).store->writer().apply_all(std::move(frames), durability);
  return at_home(arc, throttled(home(arc), demand, std::move(task)));
}

Task<Status> Homes::sync(std::vector<ArcId> arcs) {
  const ArcId arc = arcs.front();
  return at_home(arc, home(arc).store->committer().sync(std::move(arcs)));
}

Task<Status> Homes::apply(AddressedFrame told, engine::Durability durability) {
  const ArcId arc = told.arc;
  const WriteDemand demand(std::span<const AddressedFrame>(&told, 1));
  auto task = home(arc).store->writer().apply(std::move(told), durability);
  return at_home(arc, throttled(home(arc), demand, std::move(task)));
}

bool Homes::behind(ArcId arc, const std::function<bool(NodeId)>& reachable) const {
  const Lag* const lag = home(arc).lag;
  return lag != nullptr && lag->behind(arc, reachable);
}

bool Homes::unconfirmed(ArcId arc) const {
  const Lag* const lag = home(arc).startup_lag;
  return lag != nullptr && lag->behind(arc, [](NodeId) { return true; });
}

Task<Status> Homes::expire(ArcId arc, std::string data_key, WallTime now) {
  return at_home(arc, home(arc).store->writer().expire(arc, std::move(data_key), now));
}

Task<Status> Homes::forget_clock(ArcId arc) {
  return at_home(arc, home(arc).store->streams().forget_clock(arc));
}

Task<std::vector<ArcId>> Homes::list(const HomeStore& store) {
  co_return store.state().stored_arcs();
}

Task<std::vector<ArcId>> Homes::arcs() {
  std::vector<ArcId> all;
  for (const Home& home : homes_) {
    Task<std::vector<ArcId>> listing = on_executor(home.loop->executor(), list(*home.store));
    const std::vector<ArcId> some = co_await std::move(listing);
    all.insert(all.end(), some.begin(), some.end());
  }
  co_return all;
}

Task<void> Homes::tell(HomeStore& store, unsigned bits) {
  static_cast<void>(store.gate().follow(bits));  // what was not cut yet is cut by whoever needs it
  co_return;
}

Task<void> Homes::follow(unsigned bits) {
  for (const Home& home : homes_) {
    Task<void> told = on_executor(home.loop->executor(), tell(*home.store, bits));
    co_await std::move(told);
  }
}

Task<Result<DotSet>> Homes::durable_clock(ArcId arc) {
  return at_home(arc, home(arc).store->streams().durable_clock(arc));
}

Task<Result<DotSet>> Homes::look(const HomeStore& store, ArcId arc) {
  co_return store.streams().visible_clock(arc);
}

Task<Result<DotSet>> Homes::visible_clock(ArcId arc) {
  return at_home(arc, look(*home(arc).store, arc));
}

}  // namespace ouro::kv
