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
#include "runtime/nursery.hpp"

#include <map>
#include <memory>
#include <vector>

namespace ouro::kv {

/// For the arcs that are at home on one loop. Needs feature level 3. Borrows its parts.
class LostDotCloser {
 public:
  LostDotCloser(BootCloser::Parts parts, HomeStore& home, const RebuildGate& gate);

  void start();
  Task<void> close();

 private:
  using LostDots = std::map<ArcId, DotSet>;

  LostDots find_lost_dots() const;
  Task<void> run();
  /// Returns whether no operation that began at `begun` or earlier can still change the arcs.
  Task<bool> fence(Epoch begun);
  Task<std::vector<ArcId>> agreed_arcs();
  Task<void> close_agreed_dots();

  BootCloser::Parts parts_;
  HomeStore& home_;
  const RebuildGate& gate_;
  LostDots lost_;
  std::unique_ptr<Timer> timer_;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::kv
