// Routes transfer operations from any event loop to the home loop of an arc.
#pragma once

#include "kv/replica/homes.hpp"
#include "kv/transfer/drop_batch.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "kv/transfer/transfer_source.hpp"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::kv {

/// For use on the same loop as its Homes. Borrows the Homes, sources and receivers.
class TransferHomes {
 public:
  struct Home {
    TransferSource* source = nullptr;
    TransferReceiver* receiver = nullptr;
  };
  /// `transfers[i]` belongs to loop i of `homes`.
  TransferHomes(Homes& homes, std::vector<Home> transfers)
      : homes_(homes), transfers_(std::move(transfers)) {}

  Homes& homes() const { return homes_; }

  /// TransferReceiver::pull(), run on the arc's home loop.
  Task<Result<Pulled>> pull(PullOrder order, bool* source_failed = nullptr);
  /// The same for TransferReceiver::seed().
  Task<Status> seed(const PullOrder& order);
  /// DropBatch::add() with the arc's home.
  Task<void> add_to(DropBatch& batch, ArcId arc);
  /// kv::hand_over(), run on the arc's home loop.
  Task<Status> hand_over(std::shared_ptr<const cluster::View> view, ArcId arc);
  /// Cancels the running pulls of all loops.
  Task<void> end_transfers();
  /// The response to a transfer request; empty if it does not decode or the loop has no source.
  Task<std::optional<Message>> answer_transfer(NodeId from, Message request, Instant deadline);

 private:
  const Home& at(ArcId arc) const { return transfers_[homes_.loop_of(arc)]; }

  Homes& homes_;
  std::vector<Home> transfers_;
};

}  // namespace ouro::kv
