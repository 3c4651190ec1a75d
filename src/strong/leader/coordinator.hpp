// Runs transactions at their home: those of one shard, and the first phase of two-phase commit.
#pragma once

#include "strong/leader/condition_queue.hpp"
#include "strong/leader/delivery.hpp"
#include "strong/leader/term_context.hpp"
#include "strong/model/evaluate.hpp"
#include "strong/model/gathering.hpp"

#include <map>
#include <optional>
#include <vector>

namespace ouro::strong {

/// An attempt takes the holds of its shards (see Gathering), evaluates, and logs the decision
/// together with home's writes. A key of a lease exists only while the lease is live in shard 0;
/// the attempt learns that while it has all holds, and takes effect at that moment. Attempts end
/// with the term, so none decides in a later one.
class Coordinator {
 public:
  Coordinator(TermContext& term, Delivery& delivery) : term_(term), delivery_(delivery) {}

  /// `plan` is that of the transaction, and this shard is its home.
  void execute(CallHandle call, TxnCall request, TxnPlan plan);

  /// The same for a ClaimCall.
  void execute(CallHandle call, ClaimCall request, TxnPlan plan);

  /// Takes keys off the lists of their leases. If the leases have `ended`, it deletes those that
  /// still name them; otherwise these stay listed. `done` runs after the commit, with whether it
  /// succeeded.
  void tidy_leases(std::vector<Attachment> listed, bool ended, Instant deadline,
                   std::move_only_function<void(bool)> done);

  void inquire(CallHandle call, const InquireCall& inquiry);

 private:
  struct Attempt {
    CallHandle call{};
    TxnCall request{};
    TxnPlan plan{};
    bool pruned = false;  // it follows the pruning of a full lease
    /// Of tidy_leases(), which has no call and no request.
    std::vector<Attachment> listed{};
    std::move_only_function<void(bool)> done{};
    ClaimCall claims{};  // if it has tasks, in place of the request
    unsigned replans = 0;

    UniqueId id{};
    HoldId hold = 0;
    std::vector<ShardRead> reads{};
    Gathering gathering{};
    std::size_t gathered_bytes = 0;
    std::optional<WritePause::Pass> pass{};
    Ticket seen = 0;
    EndedLeases ended{};
    TestedConditions tested{};
    OldRows old{};  // of home's keys
  };

  void admit(Attempt attempt);
  void start(Attempt attempt);
  void read_home(const UniqueId& id);
  void gather(const UniqueId& id, ShardRead home);
  void gathered(const UniqueId& id, std::size_t index, Gathering::Response response);
  void prepare_round(Attempt& attempt);
  /// After a refusal. Home keeps its holds and its rows.
  void retry(const UniqueId& id);
  std::vector<ConditionTest> costly_tests_of(const Attempt& attempt) const;
  /// The holds keep the values unchanged meanwhile.
  void test_conditions(Attempt& attempt);
  /// With all holds: waits for a cut's pause, and logs the images of home's keys.
  void await_pass(Attempt& attempt);
  void check_leases(const UniqueId& id);
  /// Those of the rows, on which the outcome depends.
  std::vector<Revision> leases_of(const Attempt& attempt) const;
  void ask_for_leases(Attempt& attempt, std::vector<Revision> leases);
  /// The last step before decide(), with holds and without them.
  void read_old_rows(const UniqueId& id);
  bool try_read_old_rows(Attempt& attempt) const;
  /// Home checks this for all shards, because none can reject its part after the decision.
  bool replaces_too_much(const Attempt& attempt, const Evaluation& evaluation) const;
  Attempt take(const UniqueId& id);
  void fail(Attempt attempt, const Failure& failure);
  void decide(Attempt attempt);
  /// Tries again with more holds if this shard stays the home. Otherwise the caller must.
  void replan(Attempt attempt, const Additions& needs);
  /// Adds the claims of its plan to what the attempt has read. False if it must read all again.
  bool try_read_claims(Attempt& attempt) const;
  Ticket log_decision(const Attempt& attempt, Evaluation& evaluation);
  void prune_and_retry(Attempt attempt, Revision lease);
  /// In the shards of the plan from `first` on.
  void abort(const Attempt& attempt, std::size_t first = 1);
  void send_abort(std::uint32_t shard, const UniqueId& id);

  TermContext& term_;
  Delivery& delivery_;
  std::map<UniqueId, Attempt> running_;
  ConditionQueue conditions_{term_.host, term_.effects};
};

/// The failure of a transaction whose participant gave `response` in place of its rows. Home has
/// logged nothing, so it is definite whatever became of the call.
Failure participant_failure(std::uint32_t shard, ShardResponse response);
/// The failure of a request whose time has run out while `shard` had not responded.
Failure shard_timed_out(std::uint32_t shard);
/// What the response of `shard` means for a Gathering, with `left` until the deadline.
Gathering::Response gathered_from(const ShardPlan& shard, ShardResponse response, Duration left);

}  // namespace ouro::strong
