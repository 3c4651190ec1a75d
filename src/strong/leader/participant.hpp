// A shard's side of two-phase commit, for transactions whose home is another shard.
#pragma once

#include "strong/leader/term_context.hpp"

#include <deque>
#include <map>
#include <vector>

namespace ouro::strong {

/// Logs the holds of an attempt and keeps them until home's verdict, which it asks for if it is
/// late. All requests may arrive repeatedly and in any order.
class Participant {
 public:
  explicit Participant(TermContext& term) : term_(term) {}

  /// Takes over a prepare of an earlier term.
  void restore(HoldRow row);

  void prepare(CallHandle call, PrepareCall request);
  void resolve(CallHandle call, ResolveCall request);
  void tick(Instant now);

  std::size_t prepared() const { return prepares_.size(); }
  /// The holds of the attempts that a snapshot, if taken now, may show as prepared and not
  /// resolved. Valid until the next call.
  std::vector<const ReadSet*> unsettled() const;

 private:
  struct Prepare {
    HoldRow row;  // its revision is 0 until the holds are granted
    HoldId hold = 0;
    Ticket ticket = 0;
    std::vector<CallHandle> waiting{};  // for the grant
    Instant inquire_at = Instant::max();
    std::uint32_t no_wait_bytes = 0;
  };

  /// Requires that the images of the keys are logged.
  void read_old_rows(CallHandle call, ResolveCall request);
  void apply_verdict(CallHandle call, ResolveCall request, const OldRows& old);
  void granted(const UniqueId& attempt);
  void answer(CallHandle call, const Prepare& prepare);
  void inquire(Prepare& prepare);
  /// Null unless the attempt is prepared with that revision.
  Prepare* find(const UniqueId& attempt, Revision revision);
  void cancel(const UniqueId& attempt, const Failure& why);
  /// Logs `part` and the end of the holds.
  Ticket conclude(const UniqueId& attempt, Part part, const OldRows& old);

  TermContext& term_;
  std::map<UniqueId, Prepare> prepares_;
  std::deque<ReadSet> resolving_;  // of the concluded attempts whose writes are not applied
};

}  // namespace ouro::strong
