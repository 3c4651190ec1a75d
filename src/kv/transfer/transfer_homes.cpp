#include "kv/transfer/transfer_homes.hpp"

#include "kv/transfer/hand_over.hpp"

namespace ouro::kv {

Task<Result<Pulled>> TransferHomes::pull(PullOrder order, bool* source_failed) {
  const ArcId arc = order.arc;
  return homes_.at_home(arc, at(arc).receiver->pull(order, source_failed));
}

Task<Status> TransferHomes::seed(const PullOrder& order) {
  return homes_.at_home(order.arc, at(order.arc).receiver->seed(order));
}

Task<void> TransferHomes::add_to(DropBatch& batch, ArcId arc) {
  return batch.add(arc, {at(arc).receiver, homes_.home(arc).loop});
}

Task<Status> TransferHomes::hand_over(std::shared_ptr<const cluster::View> view, ArcId arc) {
  const Homes::Home& home = homes_.home(arc);
  return homes_.at_home(arc, kv::hand_over(*home.loop, *home.store, std::move(view), arc));
}

Task<void> TransferHomes::end_transfers() {
  for (std::size_t loop = 0; loop < transfers_.size(); ++loop) {
    Task<void> ended = homes_.on_loop(loop, transfers_[loop].receiver->end());
    co_await std::move(ended);
  }
}

Task<std::optional<Message>> TransferHomes::answer_transfer(NodeId from, Message request,
                                                            Instant deadline) {
  const Result<ArcId> arc = transfer_arc(request);
  if (!arc || at(*arc).source == nullptr) co_return std::nullopt;
  Task<Message> answer =
      homes_.at_home(*arc, at(*arc).source->answer(from, std::move(request), deadline));
  co_return co_await std::move(answer);
}

}  // namespace ouro::kv
