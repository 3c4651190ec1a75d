#include "node/memory_plan.hpp"

#include <algorithm>

namespace ouro::node {
namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;
/// Code, thread stacks, the metadata database, and the queues of logs and traces.
constexpr std::size_t fixed_overhead = 96 * mebibyte;
/// The response budget is checked before a response is added, so one more may be held.
constexpr std::size_t largest_response = 16 * mebibyte;
/// The engine commits in order, so a small write waits for this much of large ones.
constexpr std::size_t large_commits = 4 * mebibyte;

}  // namespace

MemoryPlan plan_memory(std::size_t engine_bytes, std::size_t loops) {
  MemoryPlan plan;
  // The minimum holds the largest body, which is a batch.
  plan.request_bodies = std::clamp(engine_bytes / 8, 16 * mebibyte, 128 * mebibyte);
  plan.commits = large_commits;
  plan.reads = plan.request_bodies / 2;
  plan.responses_per_loop = std::clamp(engine_bytes / 4 / loops, 32 * mebibyte, 256 * mebibyte);
  // Small values take more memory parsed than in their other forms, so this is a copy of the
  // bodies.
  plan.parsed_per_loop = std::max(plan.request_bodies / loops, 4 * mebibyte);
  // All admitted bodies may be bound for one peer.
  plan.peer_queue = std::max(plan.request_bodies / 2 * 3, 64 * mebibyte);
  // A body exists up to three times: as received, in a log frame, and as received from a peer.
  plan.process = engine_bytes + 3 * plan.request_bodies + plan.reads +
                 loops * (plan.responses_per_loop + largest_response) + fixed_overhead;
  plan.request_archive = std::max(engine_bytes / 8, 4 * mebibyte);
  return plan;
}

std::size_t engine_mib_within(std::uint64_t limit_bytes, std::size_t loops,
                              std::size_t preferred_mib) {
  const std::size_t least = std::max<std::size_t>(1, limit_bytes / mebibyte / 8);
  std::size_t mib = preferred_mib;
  while (mib > least && plan_memory(mib * mebibyte, loops).process > limit_bytes) --mib;
  return mib;
}

}  // namespace ouro::node
