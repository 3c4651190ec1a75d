// A shard's side of watches: long polls for its event rows.
#pragma once

#include "strong/leader/term_context.hpp"

#include <vector>

namespace ouro::strong {

/// Returns applied events only. Those are the same on every replica, so a poll needs no barrier
/// except where it says that a position is current or invalid, or that nothing has happened.
class EventServer {
 public:
  explicit EventServer(TermContext& term) : term_(term) {}

  void poll(CallHandle call, PollCall request);
  /// Serves the polls that have new events or have waited long enough.
  void update(Instant now);

 private:
  struct WaitingPoll {
    CallHandle call;
    FeedPosition after;
    PollCall request;
    Instant until{};
  };

  void find_position(CallHandle call, const PollCall& request);
  void seek(CallHandle call, Stamp since);
  /// Logs a tick, so that the resolved stamp of an idle shard advances. At most once a second.
  void tick_clock(Instant now);
  [[nodiscard]] bool is_gone(const WaitingPoll& poll) const;
  /// False if it must wait.
  bool try_serve(const WaitingPoll& poll, Instant now);

  TermContext& term_;
  std::vector<WaitingPoll> waiting_;
  Instant tick_at_ = Instant::min();
  bool ticking_ = false;  // the last tick is not applied yet
};

}  // namespace ouro::strong
