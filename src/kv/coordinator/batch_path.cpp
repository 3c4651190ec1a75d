#include "kv/coordinator/batch_path.hpp"

#include "base/check.hpp"
#include "kv/model/failure.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t workers_max = 256;  // of all batches: operations at the same time
constexpr std::size_t workers_of_one = 64;
constexpr Duration long_time = std::chrono::hours(1);
constexpr Duration turn_patience = std::chrono::seconds(2);  // of a batch that has not begun

}  // namespace

struct BatchPath::Batch {
  std::vector<Task<void>> operations;
  Inbox<bool> ended;  // once all have
  std::size_t next = 0;
  std::size_t under_way = 0;

  bool is_ready() const { return next < operations.size() && under_way < workers_of_one; }
};

Task<Outcome<void>> BatchPath::run(std::vector<Task<void>> operations) {
  const std::size_t count = operations.size();
  if (count > batch_operations_max)
    co_return invalid_request("a batch may have at most " + std::to_string(batch_operations_max) +
                              " operations: split it");
  if (count == 0) co_return Outcome<void>();
  LoopSemaphore::Permit permit = operations_.try_acquire(count);  // saves a coroutine
  if (!permit.granted())
    permit = co_await operations_.acquire(clock_, count, clock_.now() + turn_patience);
  if (!permit.granted())
    co_return local_failure(
        {ErrorCode::busy, "too many batches are in progress on this node: try again later"});
  const auto batch = std::make_shared<Batch>(std::move(operations), Inbox<bool>(clock_));
  ready_.push(current_work_class, WorkStage::begun, batch);
  for (std::size_t i = 0; i < std::min(count, workers_of_one) && workers_ < workers_max; ++i) {
    ++workers_;
    nursery_.spawn(work());
  }
  // Operations refer to what their owner holds: all must have ended, whatever the time.
  std::optional<bool> ended;
  while (!ended) ended = co_await batch->ended.next(clock_.now() + long_time);
  check(batch->next == count && batch->under_way == 0);
  co_return Outcome<void>();
}

Task<void> BatchPath::work() {
  while (!ready_.empty()) {
    std::shared_ptr<Batch> batch;
    WorkClass of{};
    std::tie(of, batch) = ready_.pop();
    ready_.charge(of, Duration(1));
    Task<void> operation = std::move(batch->operations[batch->next++]);
    ++batch->under_way;
    if (batch->is_ready()) ready_.push(of, WorkStage::begun, batch);
    current_work_class = of;
    if (!queue_.try_inline()) co_await queue_.turn();
    co_await std::move(operation);
    if (batch->under_way-- == workers_of_one && batch->is_ready())
      ready_.push(of, WorkStage::begun, batch);
    if (batch->next == batch->operations.size() && batch->under_way == 0) batch->ended.send(true);
  }
  --workers_;
}

}  // namespace ouro::kv
