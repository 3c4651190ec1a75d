// Closes the dots of this boot that a rebuild has lost.
//
// A rebuild discards an arc's clock. The dots of writes that no other replica had seen are then in
// no clock, so the residual contexts that name them are never covered. They are closed like an
// ended boot (rule R14): fence the arcs, check twice that all owners agree and no hints remain, and
// then count the dots as seen. Anti-entropy brings them to the other owners.
#pragma once

#include "kv/maintenance/boot_closer.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "runtime/backoff.hpp"
#include "runtime/worker.hpp"

#include <map>
#include <optional>
#include <vector>

namespace ouro::kv {

/// For the arcs that are at home on one loop. Borrows its parts.
class LostDotCloser final : public Worker {
 public:
  LostDotCloser(BootCloser::Parts parts, HomeStore& home, const RebuildGate& gate);

 private:
  using LostDots = std::map<ArcId, DotSet>;

  LostDots find_lost_dots() const;
  Task<WorkerStep> step() override;
  /// Succeeds once no operation that began at `begun` or earlier can still change the arcs.
  Task<Status> fence(Epoch begun);
  Task<Result<std::vector<ArcId>>> agreed_arcs();
  Task<Status> close_agreed_dots();

  BootCloser::Parts parts_;
  HomeStore& home_;
  const RebuildGate& gate_;
  LostDots lost_;
  std::optional<Epoch> begun_;  // of the first attempt to close them
  Instant due_{};
  Backoff backoff_;
};

}  // namespace ouro::kv
