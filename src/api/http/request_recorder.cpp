#include "api/http/request_recorder.hpp"

#include "api/http/services.hpp"
#include "kv/flow/hot_keys.hpp"
#include "kv/flow/slow_requests.hpp"

namespace ouro::api {
namespace {

kv::Ended ended_with(const Problem& problem) {
  if (problem.code == "not_found") return kv::Ended::ok;
  if (problem.code == "overloaded" || problem.code == "key_busy") return kv::Ended::overloaded;
  if (problem.status == 503 || problem.code == "stale_epoch") return kv::Ended::unavailable;
  if (problem.status == 504) return kv::Ended::timeout;
  return problem.status >= 500 ? kv::Ended::failed : kv::Ended::refused;
}

/// A node that rejects operations would otherwise look fast. Timeouts count, or a node that hangs
/// would look fast too.
bool has_latency(kv::Ended ended) {
  return ended == kv::Ended::ok || ended == kv::Ended::refused || ended == kv::Ended::timeout;
}

}  // namespace

OperationStatus operation_status(const Problem& problem) {
  return {ended_with(problem), problem.indeterminate};
}

void RequestRecorder::record(kv::Operation operation, const kv::KeyName& name,
                             const kv::Journey& journey, OperationStatus status) {
  count(operation, status);
  note_key(name);
  auto& latency = statistics_.latency[operation];
  if (journey.arrived != Instant()) latency[kv::Stage::queue].record(journey.queue);
  if (has_latency(status.ended)) latency[kv::Stage::coordinate].record(journey.coordinate);
  if (slow_.wants(journey.coordinate))
    slow_.note({clock_.wall(), operation, name, journey.coordinate, status.ended});
}

void RequestRecorder::count(kv::Operation operation, OperationStatus status) {
  statistics_.operations[operation][status.ended].add();
  if (status.indeterminate) statistics_.indeterminate[operation].add();
}

void RequestRecorder::note_key(const kv::KeyName& name) {
  if (!name.key.empty()) hot_keys_.note(name);
}

OperationTimer::OperationTimer(const Services& services, Instant received)
    : recorder_(services.recorder),
      clock_(services.clock),
      received_(received),
      began_(services.clock.now()) {}

void OperationTimer::record(kv::Operation operation, const kv::KeyName& name,
                            OperationStatus status) const {
  const kv::Journey journey{
      .arrived = received_, .queue = began_ - received_, .coordinate = clock_.now() - began_};
  recorder_.record(operation, name, journey, status);
}

}  // namespace ouro::api
