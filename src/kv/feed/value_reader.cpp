#include "kv/feed/value_reader.hpp"

#include "kv/backup/range_walk.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/targets.hpp"
#include "kv/scan/arc_reader.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace ouro::kv {
namespace {

constexpr std::size_t value_bytes_in_flight_max = std::size_t{32} << 20;
/// Each read counts as at least this, so at most 128 run at once.
constexpr std::size_t value_read_weight_min = std::size_t{256} << 10;
constexpr std::size_t waiting_value_reads_max = 4096;
/// For the wait for a turn, and again for the read.
constexpr Duration value_read_timeout = std::chrono::seconds(4);

Failure too_many_value_reads() {
  return local_failure(
      {ErrorCode::busy, "too many watches are reading values on this node: try again later"});
}

}  // namespace

ValueReader::ValueReader(Collaborators with, Coordinator& coordinator)
    : with_(with),
      coordinator_(coordinator),
      bytes_in_flight_(value_bytes_in_flight_max, waiting_value_reads_max) {}

Task<Outcome<Found>> ValueReader::read(KeyName name, std::size_t bytes) {
  Clock& clock = with_.loop.clock();
  const auto waiter = std::make_shared<Inbox<Outcome<Found>>>(clock);
  const auto entry = waiters_.try_emplace({std::move(name.bucket), std::move(name.key)});
  entry.first->second.push_back(waiter);
  if (entry.second) with_.nursery.spawn(serve(entry.first, bytes));
  std::optional<Outcome<Found>> found = co_await waiter->next(clock.now() + 2 * value_read_timeout);
  if (!found) co_return too_many_value_reads();
  co_return *std::move(found);
}

Task<Outcome<Found>> ValueReader::read_record(PageSource& pages, KeyName name, std::size_t bytes) {
  Clock& clock = with_.loop.clock();
  const std::size_t weight = std::max(bytes, value_read_weight_min);
  const LoopSemaphore::Permit permit =
      co_await bytes_in_flight_.acquire(clock, weight, clock.now() + value_read_timeout);
  if (!permit.granted()) co_return too_many_value_reads();
  const Placed placed = place(with_.metadata.view(), name);
  LookOrder order;
  order.n = placed.arc.n;
  order.arc = placed.arc.arc;
  order.data_keys.push_back(placed.data_key);
  order.records = true;
  ArcReader reader({with_, pages}, ArcReader::local_majority());
  const Outcome<MergedArc> looked =
      co_await reader.look(placed.view, std::move(order), clock.now() + value_read_timeout);
  if (!looked) co_return looked.error();
  Found found;
  if (looked->keys.empty()) co_return found;
  std::string record;
  const Result<bool> exists =
      append_shown(looked->keys.front(), *placed.bucket, *placed.view, clock.wall(), record);
  if (!exists) co_return local_failure(exists.error());
  if (*exists) found.values.emplace_back().value = SharedBytes(std::move(record));
  co_return found;
}

Task<void> ValueReader::serve(Waiters::iterator key, std::size_t bytes) {
  Clock& clock = with_.loop.clock();
  const std::size_t weight = std::max(bytes, value_read_weight_min);
  while (!key->second.empty()) {
    const LoopSemaphore::Permit permit =
        co_await bytes_in_flight_.acquire(clock, weight, clock.now() + value_read_timeout);
    const std::vector<Waiter> served = std::exchange(key->second, {});
    Outcome<Found> found = too_many_value_reads();
    if (permit.granted()) {
      Get get = strict_get(key->first, clock.now() + value_read_timeout);
      found = co_await coordinator_.get(std::move(get));
    }
    for (const Waiter& waiter : served) waiter->send(found);
  }
  waiters_.erase(key);
}

Get ValueReader::strict_get(const Waiters::key_type& key, Instant deadline) {
  return {
      {key.first, key.second}, majority_of_each, deadline, majority_of_each, cluster::Scope::local};
}

}  // namespace ouro::kv
