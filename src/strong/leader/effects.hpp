// The asynchronous services of a leadership, with a queue for deferred work.
#pragma once

#include "strong/machine.hpp"
#include "strong/model/layout.hpp"
#include "strong/model/messages.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::strong {

using Continuation = std::move_only_function<void()>;

/// Runs the continuations of a machine one at a time, so that no part of it is ever reentered.
/// Every entry from the host ends with drain().
class Effects {
 public:
  /// `layout` learns of the splits that responses reveal.
  Effects(Leadership& host, KeyLayout& layout);

  const Rows& rows() const { return *rows_; }

  void defer(Continuation next) { deferred_.push_back(std::move(next)); }
  void drain();

  /// As Leadership::confirm().
  void confirm(Continuation done);
  /// As Leadership::pace().
  void pace(std::size_t bytes, Continuation done);
  /// For a request that is routed by the current layout.
  void send(std::uint32_t shard, const ShardRequest& request, Instant deadline,
            std::move_only_function<void(ShardResponse)> done);
  /// For one that was planned earlier, and is encoded with the splits of its plan.
  void send(std::uint32_t shard, SharedBytes request, Instant deadline,
            std::move_only_function<void(ShardResponse)> done);

  /// Runs `job(rows)` where it may wait for the disk, then `done(result)` on this loop. The job
  /// must not refer to the machine.
  template <class Work, class Done>
  void offload(Work job, Done done) {
    auto result = std::make_shared<std::optional<decltype(job(*rows_))>>();
    host_.offload(
        [result, rows = rows_, job = std::move(job)]() mutable { result->emplace(job(*rows)); },
        [this, result, done = std::move(done)]() mutable {
          done(std::move(**result));
          drain();
        });
  }

  /// The same for the Steps of `start(rows, timer)`. Failures: overloaded and timeout.
  template <class T, class Start, class Done>
  void offload_steps(Start start, Instant deadline, Done done) {
    const auto result = std::make_shared<Outcome<T>>(T());
    auto job = [rows = rows_, start = std::move(start)](const StepTimer& timer) {
      return start(*rows, timer);
    };
    auto finish = [this, result, done = std::move(done)](const Result<Duration>& ran) {
      if (!ran)
        *result = Failure{
            ran.error().code == ErrorCode::busy ? FailureCode::overloaded : FailureCode::timeout,
            ran.error().message};
      done(std::move(*result));
      drain();
    };
    host_.offload_steps(stepped_job(result, std::move(job)), deadline, std::move(finish));
  }

 private:
  Leadership& host_;
  KeyLayout& layout_;
  std::shared_ptr<const Rows> rows_;
  std::deque<Continuation> deferred_;
};

enum class ScanStep : std::uint8_t { next, stop, corrupt };

/// For offloaded jobs. Visits rows in order. A null snapshot is the current state.
Status scan_rows(const Rows& rows, engine::Range range, const engine::Snapshot* snapshot,
                 const std::function<ScanStep(std::string_view, const SharedBytes&)>& visit);

}  // namespace ouro::strong
