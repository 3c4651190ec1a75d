// Runs read-only transactions of several shards, and cuts.
#pragma once

#include "strong/leader/term_context.hpp"

#include <memory>

namespace ouro::strong {

/// Takes shared holds in ascending shard order, then releases them all. If every hold has lasted
/// until its release, there was a moment at which all were held, and the reads are of that moment.
/// Otherwise it tries again with holds that last twice as long. Shard 0 is asked which leases have
/// ended while all holds are held. Nothing is logged.
class ReadCoordinator {
 public:
  explicit ReadCoordinator(TermContext& term) : term_(term) {}

  /// The transaction writes nothing and has no fence.
  void read(CallHandle call, Txn txn, TxnPlan plan);
  void cut(CallHandle call, CutCall request, const KeyLayout& layout);

 private:
  struct Reading;
  using Shared = std::shared_ptr<Reading>;

  void hold_next(const Shared& reading);
  void ask_for_leases(const Shared& reading);
  void give_up(const Shared& reading, const Failure& failure);
  void release_all(const Shared& reading);
  void finish(const Shared& reading);

  TermContext& term_;
};

}  // namespace ouro::strong
