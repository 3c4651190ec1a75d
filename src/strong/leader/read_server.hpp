// A shard's side of read-only transactions, cuts and list pages.
#pragma once

#include "strong/leader/term_context.hpp"

#include <map>
#include <memory>
#include <optional>

namespace ouro::strong {

/// Keeps the holds of readers and the snapshots of cuts, in memory and for a limited time.
class ReadServer {
 public:
  explicit ReadServer(TermContext& term) : term_(term) {}

  void hold(CallHandle call, HoldCall request);
  void release(CallHandle call, ReleaseCall request);
  void page(CallHandle call, PageCall request);
  void unpin(CallHandle call, const UnpinCall& request);
  void tick(Instant now);

 private:
  struct ReaderHold {
    HoldId hold = 0;
    Instant expires = Instant::max();
  };
  struct Pin {
    std::shared_ptr<const engine::Snapshot> snapshot;
    Instant used{};
    OwnerFilter owned{};                         // at its moment
    std::shared_ptr<const EndedLeases> ended{};  // at its moment; null: not known
    bool finished = false;                       // kept only for a repeat of the last page
  };

  void granted(CallHandle call, const UniqueId& id, const HoldCall& request);
  Pin pin_now() const;
  void keep(const UniqueId& id, Pin pin);
  /// `exact`: asks for the ended leases while it holds the range, which delays its writers.
  void page_now(CallHandle call, PageCall request, bool exact);
  /// For an index, whose keys are spread over the range: waits for writers, but delays none.
  void page_unheld(CallHandle call, PageCall request);
  void scan_held(CallHandle call, PageCall request, const UniqueId& hold,
                 std::shared_ptr<const EndedLeases> ended);
  void scan(CallHandle call, PageCall request, const Pin& pin);
  /// For a page that was scanned without knowing the ended leases.
  void check_leases(CallHandle call, PageCall request, Page page);
  void respond_page(CallHandle call, bool pinned, Page page);
  void drop(const UniqueId& id);

  TermContext& term_;
  std::map<UniqueId, ReaderHold> holds_;
  std::map<UniqueId, Pin> pins_;
};

}  // namespace ouro::strong
