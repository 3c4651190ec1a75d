// Runs transactions at their home: those of one shard, and the first phase of two-phase commit.
#pragma once

#include "strong/leader/delivery.hpp"
#include "strong/leader/term_context.hpp"
#include "strong/model/evaluate.hpp"

#include <map>
#include <optional>
#include <vector>

namespace ouro::strong {

/// An attempt takes the holds of its shards in ascending order, evaluates, and logs the decision
/// together with home's writes. Attempts end with the term, so none decides in a later one.
class Coordinator {
 public:
  Coordinator(TermContext& term, Delivery& delivery) : term_(term), delivery_(delivery) {}

  /// `plan` is that of the transaction, and this shard is its home.
  void execute(CallHandle call, TxnCall request, TxnPlan plan);

  /// Deletes some keys of an ended lease, or prunes the list of a live one. `done` runs after the
  /// commit, with whether it succeeded.
  void tidy_lease(Revision lease, Instant deadline, UniqueFunction<void(bool)> done);

  void inquire(CallHandle call, const InquireCall& inquiry);

 private:
  struct Attempt {
    CallHandle call{};
    TxnCall request{};
    TxnPlan plan{};
    bool pruned = false;  // it follows the pruning of a full lease
    /// Of tidy_lease(), which has no call and no request.
    Revision lease = 0;
    UniqueFunction<void(bool)> done{};

    UniqueId id{};
    HoldId hold = 0;
    std::vector<ShardRead> reads{};
    std::size_t asked = 1;  // shards of the plan, from home on, that may have holds
    Ticket seen = 0;
  };

  void start(Attempt attempt);
  void read_home(const UniqueId& id);
  void gathered(const UniqueId& id, ShardRead read);
  void prepare_next(Attempt& attempt);
  Attempt take(const UniqueId& id);
  void fail(Attempt attempt, const Failure& failure);
  void decide(Attempt attempt);
  Ticket log_decision(const UniqueId& id, Evaluation& evaluation);
  void prune_and_retry(Attempt attempt, Revision lease);
  void abort(const Attempt& attempt);

  TermContext& term_;
  Delivery& delivery_;
  std::map<UniqueId, Attempt> running_;
};

/// The failure of a transaction whose participant gave `response` in place of its rows. Home has
/// logged nothing, so it is definite whatever became of the call.
Failure participant_failure(std::uint32_t shard, ShardResponse response);

}  // namespace ouro::strong
