#include "kv/replica/homes.hpp"
#include "kv/flow/value_throttle.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <memory>
#include <numeric>
#include <span>

namespace ouro::kv {
namespace {

std::size_t written_bytes(const LocalWrite& write) {
  return write.value && !write.elsewhere ? size_of(*write.value) : 0;
}

std::size_t written_bytes(const AddressedFrame& told) { return bytes_of(told.frame); }

template <class Write>
WriteDemand demand_of(std::span<const Write> writes) {
  WriteDemand demand{.writes = writes.size(), .deadline = writes.front().deadline};
  for (const Write& write : writes) {
    const std::size_t size = written_bytes(write);
    demand.bytes += size;
    demand.largest = std::max(demand.largest, size);
  }
  return demand;
}

template <class T>
Task<T> write_when_admitted(Homes::Home home, WriteDemand demand, Task<T> write) {
  const Semaphore::Permit permit = co_await home.throttle->admit_write(home.loop->clock(), demand);
  co_return co_await std::move(write);
}

bool is_throttled(const Homes::Home& home, const WriteDemand& demand) {
  return home.throttle != nullptr && home.throttle->applies_to(demand);
}

template <class T>
Task<T> throttled(const Homes::Home& home, WriteDemand demand, Task<T> write) {
  if (!is_throttled(home, demand)) return write;
  return write_when_admitted(home, demand, std::move(write));
}

/// The engine can reach its limit between a write's admission and its commit. The write then passes
/// the throttle again.
constexpr unsigned admissions_max = 4;

bool should_readmit(const Homes::Home& home, const WriteDemand& demand, const Status& status) {
  constexpr unsigned near_limit = 750;  // a flush may have ended since the rejection
  return !status && status.error().code == ErrorCode::busy && is_throttled(home, demand) &&
         backlog_of(home.store->state().parts.db.pressure()) >= near_limit &&
         home.loop->clock().now() < demand.deadline;
}

std::vector<std::size_t> positions_below(std::size_t count) {
  std::vector<std::size_t> positions(count);
  std::iota(positions.begin(), positions.end(), std::size_t{0});
  return positions;
}

template <class Write>
std::vector<Write> copies_at(const std::vector<Write>& writes,
                             const std::vector<std::size_t>& positions) {
  std::vector<Write> copies;
  copies.reserve(positions.size());
  for (const std::size_t position : positions) copies.push_back(writes[position]);
  return copies;
}

Task<void> coordinate_throttled(Homes::Home home, WriteDemand demand,
                                std::vector<LocalWrite> writes, ProgressHandler progress) {
  std::vector<std::size_t> open = positions_below(writes.size());
  for (unsigned admission = 1; !open.empty(); ++admission) {
    const std::vector<std::size_t> tried = std::exchange(open, {});
    ProgressHandler sort_out = [&](std::vector<WriteProgress> reports) {
      std::vector<WriteProgress> passed;
      for (WriteProgress& report : reports) {
        report.index = tried[report.index];
        // Writes of one key must stay in order.
        if (admission < admissions_max && report.status && !report.announced &&
            should_readmit(home, demand, *report.status) &&
            std::ranges::count(writes, writes[report.index].data_key, &LocalWrite::data_key) == 1)
          open.push_back(report.index);
        else
          passed.push_back(std::move(report));
      }
      if (!passed.empty()) progress(std::move(passed));
    };
    auto task = home.store->writer().coordinate_all(copies_at(writes, tried), std::move(sort_out));
    auto writing = write_when_admitted(home, demand, std::move(task));
    co_await std::move(writing);
  }
}

Task<std::vector<FrameResult>> apply_throttled(Homes::Home home, WriteDemand demand,
                                               std::vector<AddressedFrame> frames,
                                               engine::Durability durability) {
  std::vector<FrameResult> results(frames.size());
  std::vector<std::size_t> open = positions_below(frames.size());
  for (unsigned admission = 1; admission <= admissions_max && !open.empty(); ++admission) {
    auto task = home.store->writer().apply_all(copies_at(frames, open), durability);
    auto applying = write_when_admitted(home, demand, std::move(task));
    std::vector<FrameResult> ended = co_await std::move(applying);
    for (std::size_t i = 0; i < open.size(); ++i) results[open[i]] = std::move(ended[i]);
    std::erase_if(
        open, [&](std::size_t at) { return !should_readmit(home, demand, results[at].status); });
  }
  co_return results;
}

Task<void> report_frames(Task<std::vector<FrameResult>> applying, FramesHandler done) {
  std::vector<FrameResult> results = co_await std::move(applying);
  done(std::move(results));
}

Task<bool> covered_in(const RemoteOwners* remote, ArcId arc, cluster::RegionId region,
                      DotSet dots) {
  co_return remote == nullptr || remote->region_covers(arc, region, dots);
}

}  // namespace

Task<Result<Coordinated>> Homes::coordinate(LocalWrite write) {
  const ArcId arc = write.arc;
  const WriteDemand demand = demand_of(std::span<const LocalWrite>(&write, 1));
  return at_home(
      arc, throttled(home(arc), demand, home(arc).store->writer().coordinate(std::move(write))));
}

Stamp Homes::stamp_at(ArcId arc, WallTime time) const {
  HybridClock stamps = loop_of(arc) == here_ ? home(arc).store->state().stamps : HybridClock();
  return stamps.tick(time);
}

void Homes::start_writes(std::vector<LocalWrite> writes, const Nursery::Ticket& work,
                         ProgressHandler progress) {
  const ArcId arc = writes.front().arc;
  const WriteDemand demand = demand_of(std::span<const LocalWrite>(writes));
  KeyWriter& writer = home(arc).store->writer();
  const asio::any_io_executor caller = home(here_).loop->executor();
  if (loop_of(arc) == here_ && !is_throttled(home(arc), demand))
    return writer.start_writes(std::move(writes), caller, std::move(progress), [held = work] {});
  // The home loop may release the last reference to `progress`, after its last call.
  auto relay = [caller, shared = std::make_shared<ProgressHandler>(std::move(progress))](
                   std::vector<WriteProgress> reports) {
    post_to(caller,
            [shared, heard = std::move(reports)]() mutable { (*shared)(std::move(heard)); });
  };
  auto task = is_throttled(home(arc), demand)
                  ? coordinate_throttled(home(arc), demand, std::move(writes), std::move(relay))
                  : writer.coordinate_all(std::move(writes), std::move(relay));
  work.spawn(at_home(arc, std::move(task)));
}

void Homes::start_frames(std::vector<AddressedFrame> frames, engine::Durability durability,
                         const Nursery::Ticket& work, FramesHandler done) {
  const ArcId arc = frames.front().arc;
  const WriteDemand demand = demand_of(std::span<const AddressedFrame>(frames));
  if (loop_of(arc) != here_ || is_throttled(home(arc), demand))
    return work.spawn(report_frames(apply_all(std::move(frames), durability), std::move(done)));
  home(arc).store->writer().start_frames(
      std::move(frames), durability, home(here_).loop->executor(),
      [held = work, done = std::move(done)](std::vector<FrameResult> results) mutable {
        done(std::move(results));
      });
}

Task<std::vector<FrameResult>> Homes::apply_all(std::vector<AddressedFrame> frames,
                                                engine::Durability durability) {
  const ArcId arc = frames.front().arc;
  const WriteDemand demand = demand_of(std::span<const AddressedFrame>(frames));
  if (is_throttled(home(arc), demand))
    return at_home(arc, apply_throttled(home(arc), demand, std::move(frames), durability));
  return at_home(arc, home(arc).store->writer().apply_all(std::move(frames), durability));
}

Task<Status> Homes::sync(std::vector<ArcId> arcs) {
  const ArcId arc = arcs.front();
  return at_home(arc, home(arc).store->committer().sync(std::move(arcs)));
}

Task<Status> Homes::apply(AddressedFrame told, engine::Durability durability) {
  const ArcId arc = told.arc;
  const WriteDemand demand = demand_of(std::span<const AddressedFrame>(&told, 1));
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

bool Homes::unconfirmed_remotely(ArcId arc) const {
  const RemoteOwners* const remote = home(arc).remote;
  return remote != nullptr && remote->remote_startup_lag().behind(arc, [](NodeId) { return true; });
}

Task<bool> Homes::region_covers(ArcId arc, cluster::RegionId region, DotSet dots) {
  return at_home(arc, covered_in(home(arc).remote, arc, region, std::move(dots)));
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
  // After an error, ArcUpkeep::finish_halving() continues.
  static_cast<void>(co_await store.gate().follow_incrementally(bits));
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
