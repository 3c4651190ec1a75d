// Runs the transactions by which a leader claims values for a build, or deletes stale claims.
#pragma once

#include "strong/leader/term_context.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::strong {

/// Sends one ClaimCall at a time, each with the claims of one shard. Repeating a task is harmless.
class ClaimSender {
 public:
  using Done = std::move_only_function<void(Outcome<Duplicates>)>;

  explicit ClaimSender(TermContext& term) : term_(term) {}

  /// Calls `done` later: once all tasks are committed, or at the first duplicate or failure.
  /// Requires that the previous run has ended.
  void run(std::vector<ClaimTask> tasks, Done done);

 private:
  static constexpr std::size_t batch_max = 128;

  void send_next();
  void send(ClaimCall call, unsigned round);
  void finish(Outcome<Duplicates> outcome);

  TermContext& term_;
  std::vector<ClaimTask> tasks_;  // not sent yet, by token
  std::size_t batch_ = batch_max;
  Done done_;
};

}  // namespace ouro::strong
