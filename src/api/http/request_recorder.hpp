// Records the operations of clients: their count, outcome and latency, hot keys and slow requests.
//
// The data routes record here, above both stores. An operation therefore counts once in every kind
// of bucket, however many reads and writes a store makes of it, and a node's own reads and writes
// do not count.
#pragma once

#include "api/http/problem.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/journey.hpp"
#include "kv/request.hpp"
#include "runtime/clock.hpp"

namespace ouro::kv {
class HotKeys;
class SlowRequests;
}  // namespace ouro::kv

namespace ouro::api {

struct Services;

/// How an operation ended for its client.
struct OperationStatus {
  kv::Ended ended = kv::Ended::ok;
  bool indeterminate = false;
};

OperationStatus operation_status(const Problem& problem);

template <class Value>
OperationStatus operation_status(const Checked<Value>& outcome) {
  return outcome ? OperationStatus() : operation_status(outcome.error());
}

template <class Value>
OperationStatus operation_status(const kv::Outcome<Value>& outcome) {
  return outcome ? OperationStatus() : operation_status(problem_of(outcome.error()));
}

/// For use on one event loop. Borrows what it is given.
class RequestRecorder {
 public:
  RequestRecorder(const Clock& clock, kv::Statistics& statistics, kv::HotKeys& hot_keys,
                  kv::SlowRequests& slow_requests)
      : clock_(clock), statistics_(statistics), hot_keys_(hot_keys), slow_(slow_requests) {}

  /// Records a finished operation with the `queue` and `coordinate` times of `journey`. The key of
  /// `name` is empty if the operation has none.
  void record(kv::Operation operation, const kv::KeyName& name, const kv::Journey& journey,
              OperationStatus status);
  /// Counts an operation without its latency.
  void count(kv::Operation operation, OperationStatus status);
  /// Notes a further key of an operation that has several.
  void note_key(const kv::KeyName& name);

 private:
  const Clock& clock_;
  kv::Statistics& statistics_;
  kv::HotKeys& hot_keys_;
  kv::SlowRequests& slow_;
};

/// Measures operations from its construction on, where no store fills in a kv::Journey.
class OperationTimer {
 public:
  /// `received` is when the request arrived; none if the operation is a later part of it.
  explicit OperationTimer(const Services& services, Instant received = {});

  /// Records an operation that has just ended. Operations that ran together share one timer.
  void record(kv::Operation operation, const kv::KeyName& name, OperationStatus status) const;

 private:
  RequestRecorder& recorder_;
  const Clock& clock_;
  Instant received_;
  Instant began_;
};

}  // namespace ouro::api
