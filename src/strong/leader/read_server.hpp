// A shard's side of read-only transactions, cuts and list pages.
#pragma once

#include "strong/leader/term_context.hpp"

#include <map>
#include <memory>

namespace ouro::strong {

/// Keeps the holds of readers and the snapshots of cuts, in memory and for a limited time.
class ReadServer {
 public:
  explicit ReadServer(TermContext& term) : term_(term) {}

  void hold(CallHandle call, HoldCall request);
  void release(CallHandle call, const ReleaseCall& request);
  void page(CallHandle call, PageCall request);
  void tick(Instant now);

 private:
  struct ReaderHold {
    HoldId hold = 0;
    Instant expires = Instant::max();
  };
  struct Pin {
    std::shared_ptr<const engine::Snapshot> snapshot;
    ShardTime time = 0;
    Instant used{};
  };

  void granted(CallHandle call, const UniqueId& id, const HoldCall& request);
  Pin pin_now() const;
  void keep(const UniqueId& id, Pin pin);
  void scan(CallHandle call, PageCall request, const Pin& pin);
  void drop(const UniqueId& id);

  TermContext& term_;
  std::map<UniqueId, ReaderHold> holds_;
  std::map<UniqueId, Pin> pins_;
};

}  // namespace ouro::strong
