#include "node/dispatcher.hpp"

#include "base/check.hpp"
#include "kv/archive/archive_lookup.hpp"
#include "kv/hints/hint_desk.hpp"
#include "kv/hints/hint_wire.hpp"
#include "kv/rebuild/refill_door.hpp"
#include "kv/repair/answers.hpp"
#include "kv/transfer/hand_over.hpp"
#include "kv/wire/transfer_wire.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"
#include "strong/host/shard_wire.hpp"

#include <utility>

namespace ouro::node {
namespace {

Task<Message> refuse_kind(NodeId /*from*/, Message /*request*/, Instant /*deadline*/) {
  co_return kv::refusal();
}

bool is_hand_over(std::uint16_t kind) {
  return kind == static_cast<std::uint16_t>(kv::HandOverKind::take);
}

bool is_transfer_or_refill(std::uint16_t kind) {
  return kv::is_transfer_request(kind) || kind == static_cast<std::uint16_t>(kv::RefillKind::ask);
}

/// Adapts a target whose answer() does not depend on the sender.
template <class Target>
auto ignoring_sender(Target& target) {
  return [&target](NodeId /*from*/, Message request, Instant deadline) {
    return target.answer(std::move(request), deadline);
  };
}

}  // namespace

Dispatcher::Dispatcher(Parts parts) : parts_(parts), handlers_{refuse_kind} {
  add(kv::ReplicaService::is_request, ignoring_sender(parts_.store.replica()));
  add(kv::PageSource::is_request, ignoring_sender(parts_.many.page_source()));
  add(kv::Surveyor::is_request, ignoring_sender(parts_.many.surveyor()));
  add(kv::FeedSource::is_request, ignoring_sender(parts_.many.feed_source()));
  add(kv::BackupPath::is_request, ignoring_sender(parts_.many.backup_source()));
  add(kv::FormerReplicas::is_request, ignoring_sender(parts_.former));
  add(kv::is_archive_query, [this](NodeId /*from*/, Message request, Instant /*deadline*/) {
    return kv::answer_archive_query(parts_.with.reader.archive(), std::move(request));
  });
  add(kv::is_hint_request, ignoring_sender(parts_.with.hints));
  add(is_transfer_or_refill, std::bind_front(&Dispatcher::answer_transfer, this));
  add(strong::is_shard_message, std::bind_front(&PeerHandler::answer, &parts_.shards));
  add(kv::is_repair_request, std::bind_front(&Dispatcher::answer_repair, this));
  add(is_hand_over, [this](NodeId from, Message request, Instant /*deadline*/) {
    kv::HandOverTarget heir{parts_.transfers, parts_.with.statistics, parts_.with.metadata.view(),
                            parts_.with.self};
    return kv::answer_hand_over(std::move(heir), from, std::move(request));
  });
  add(api::NodeDocuments::takes, [this](NodeId /*from*/, Message request, Instant /*deadline*/) {
    return parts_.documents.answer(std::move(request));
  });
}

void Dispatcher::add(bool (*claims)(std::uint16_t kind), Handler handler) {
  for (std::size_t kind = 0; kind < kind_limit; ++kind) {
    if (!claims(static_cast<std::uint16_t>(kind))) continue;
    check(index_[kind] == 0);
    index_[kind] = static_cast<std::uint8_t>(handlers_.size());
  }
  handlers_.push_back(std::move(handler));
}

Task<Message> Dispatcher::answer(NodeId from, Message request, Instant deadline) {
  const Handler& handler = handlers_[request.kind < kind_limit ? index_[request.kind] : 0];
  return handler(from, std::move(request), deadline);
}

bool Dispatcher::try_start(NodeId from, Message& request, Instant deadline, Respond& respond) {
  if (kv::ReplicaService::is_request(request.kind))
    return parts_.store.replica().try_start(request, deadline, respond);
  return strong::is_shard_message(request.kind) &&
         parts_.shards.try_start(from, request, deadline, respond);
}

bool Dispatcher::parks(const Message& request) const {
  return strong::is_parked_shard_message(request.kind) || kv::FeedSource::parks(request);
}

// The seal may cover the boot number of an unregistered run, which would go on using it.
Task<Message> Dispatcher::answer_repair(NodeId from, Message request, Instant deadline) {
  if (has_kind(request, kv::AgreeKind::agree) && !parts_.fence.is_registered() &&
      (parts_.fence.may_mint() || parts_.with.metadata.view()->has_regions()))
    return refuse_kind(from, std::move(request), deadline);
  return kv::answer_repair(parts_.with, std::move(request), deadline);
}

// An arc that is being rebuilt is only given to nodes in the same state.
Task<Message> Dispatcher::answer_transfer(NodeId from, Message request, Instant deadline) {
  if (kv::RefillDoor::takes(request, parts_.with.reader.rebuilding()))
    co_return co_await parts_.refill.answer(from, std::move(request), deadline);
  if (!kv::is_transfer_request(request.kind)) co_return kv::refusal();
  const auto reply = co_await parts_.transfers.answer_transfer(from, std::move(request), deadline);
  co_return reply.value_or(kv::refusal());
}

}  // namespace ouro::node
