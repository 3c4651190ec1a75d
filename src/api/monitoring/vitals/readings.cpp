#include "api/monitoring/vitals/readings.hpp"

#include <chrono>

namespace ouro::api {
namespace {

using kv::Ended;
using kv::Operation;

constexpr std::array operations{Operation::get, Operation::put, Operation::remove, Operation::scan};

double seconds_between(const Readings& from, const Readings& to) {
  return std::chrono::duration<double>(to.at - from.at).count();
}

double microseconds(std::uint64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1000; }

void add(Readings& sum, const kv::Statistics& loop) {
  for (const Operation operation : operations) {
    sum.latency[operation] += loop.latency[operation][kv::Stage::coordinate].counts();
    sum.queue_wait += loop.latency[operation][kv::Stage::queue].counts();
    for (const Ended ended : {Ended::ok, Ended::refused})
      sum.operations[operation] += loop.operations[operation][ended].value();
    for (const Ended ended : {Ended::unavailable, Ended::timeout, Ended::overloaded, Ended::failed})
      sum.failures += loop.operations[operation][ended].value();
    sum.indeterminate += loop.indeterminate[operation].value();
  }
  sum.loop_lag += loop.loop_lag.counts();
  sum.loop_wait += loop.loop_queue_wait.counts();
  for (std::size_t i = 0; i < loop.refusals.size; ++i)
    sum.refusals += loop.refusals[static_cast<kv::Refusal>(i)].value();
  sum.scanned_keys += loop.scanned_keys.value();
  sum.siblings += loop.siblings_created.value();
  for (std::size_t i = 0; i < loop.read_repairs.size; ++i)
    sum.read_repairs += loop.read_repairs[static_cast<kv::RepairReason>(i)].value();
  sum.hints_stored += loop.hints_stored.value();
  // Hints that other owners took, as after a restart while arcs move, are not lost.
  for (const kv::HintDrop why : {kv::HintDrop::full, kv::HintDrop::damaged})
    sum.hints_dropped += loop.hints_dropped[why].value();
}

}  // namespace

Readings take_readings(const std::vector<const kv::Statistics*>& loops, Instant now) {
  Readings sum;
  sum.at = now;
  for (const kv::Statistics* loop : loops) add(sum, *loop);
  return sum;
}

Speed speed_of(const Readings& from, const Readings& to, Operation operation) {
  const HistogramCounts counts = to.latency[operation].since(from.latency[operation]);
  const double seconds = seconds_between(from, to);
  Speed speed;
  const std::uint64_t done = to.operations[operation] - from.operations[operation];
  if (seconds > 0) speed.per_second = static_cast<double>(done) / seconds;
  speed.p50_us = microseconds(counts.percentile(0.5));
  speed.p99_us = microseconds(counts.percentile(0.99));
  speed.p999_us = microseconds(counts.percentile(0.999));
  return speed;
}

double rate_of(const Readings& from, const Readings& to, std::uint64_t Readings::*count) {
  const double seconds = seconds_between(from, to);
  // The counts of a database start again when it is reopened.
  if (seconds <= 0 || to.*count < from.*count) return 0;
  return static_cast<double>(to.*count - from.*count) / seconds;
}

double p99_us(const Readings& from, const Readings& to, HistogramCounts Readings::*times) {
  return microseconds((to.*times).since(from.*times).percentile(0.99));
}

bool is_read_pool_saturated(const Readings& from, const Readings& to) {
  const HistogramCounts waits = to.read_wait.since(from.read_wait);
  return waits.total() >= 20 && microseconds(waits.percentile(0.9)) > 100'000;
}

double mean_sync_us(const Readings& from, const Readings& to) {
  const double syncs = rate_of(from, to, &Readings::syncs);
  return syncs > 0 ? rate_of(from, to, &Readings::sync_us) / syncs : 0;
}

double loop_lag_us(const Readings& from, const Readings& to) {
  return microseconds(to.loop_lag.since(from.loop_lag).percentile(1));
}

}  // namespace ouro::api
