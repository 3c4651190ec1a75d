// Names the tenant that a piece of work is done for. See docs/internals/flow-control.md.
#pragma once

#include <cstdint>
#include <utility>

namespace ouro {

/// The other values are hashes of the names of tenants. Peer requests carry them.
enum class WorkClass : std::uint16_t { none = 0, background = 1, first_tenant = 16 };

/// The class of the work that this thread is running. Timers, replies, posts and peer calls restore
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
