// A shard's side of the three rounds of a cut.
#pragma once

#include "strong/leader/read_server.hpp"
#include "strong/leader/term_context.hpp"

#include <optional>

namespace ouro::strong {

/// Keeps at most one pause, in memory and for a limited time. Requests may arrive repeatedly and in
/// any order.
class CutServer {
 public:
  CutServer(TermContext& term, ReadServer& reads) : term_(term), reads_(reads) {}

  void pause(CallHandle call, PauseCall request);
  void pin(CallHandle call, PinCall request);
  void resume(CallHandle call, const ResumeCall& request);
  void tick(Instant now);

 private:
  struct Pause {
    UniqueId id{};
    CallHandle call{};
    HoldId hold = 0;
    Instant began{};
    Duration lifetime{};
    bool drained = false;
  };

  [[nodiscard]] bool lasts(const UniqueId& id) const { return pause_ && pause_->id == id; }
  void end();

  TermContext& term_;
  ReadServer& reads_;
  UniqueId last_cut_;
  std::optional<Pause> pause_;  // of `last_cut_`
};

}  // namespace ouro::strong
