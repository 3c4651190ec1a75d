// Names the tenant that a piece of work is done for. See docs/internals/flow-control.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace ouro {

/// Peer requests carry these numbers.
enum class WorkClass : std::uint16_t {
  none = 0,  ///< Never waits on a loop: Raft, probes, leases and locks.
  background = 1,
  unlabeled = 2,       ///< Large requests of peers that name no class.
  administration = 3,  ///< Includes metrics.
  backups = 4,         ///< The records that backups read and restores write.
  mixed = 15,          ///< Small bundles of several tenants.
  first_tenant = 16,   ///< From here on, hashes of the names of users and buckets.
  last_tenant = 0x7fff,
};

constexpr bool is_tenant(WorkClass of) { return of >= WorkClass::mixed; }

/// Adds work of the class `of` to a bundle that has `size` items of the class `bundle`. False if it
/// needs a new bundle. Small ones are shared, or else many light tenants would never fill any.
constexpr bool join_bundle(WorkClass& bundle, std::size_t size, WorkClass of) {
  constexpr std::size_t mixed_max = 16;
  if (bundle == of) return true;
  if (size >= mixed_max) return false;
  bundle = size == 0 ? of : WorkClass::mixed;
  return true;
}

/// Whether an item starts a request, or continues one that some node has started.
enum class WorkStage : bool { fresh, begun };

/// The class of the work that this thread is running. Timers, replies and posts restore
/// it for the code that they resume. It decides only the order of work, never its result.
constinit inline thread_local WorkClass current_work_class = WorkClass::none;

/// Sets current_work_class until it is destroyed. It must not live across a co_await.
class WorkScope {
 public:
  explicit WorkScope(WorkClass of) : outer_(std::exchange(current_work_class, of)) {}
  ~WorkScope() { current_work_class = outer_; }
  WorkScope(const WorkScope&) = delete;
  WorkScope& operator=(const WorkScope&) = delete;

 private:
  WorkClass outer_;
};

}  // namespace ouro
