#include "kv/coordinator/catch_up.hpp"

#include "base/check.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"
#include "kv/replica/replica_read.hpp"
#include "kv/wire/fetch.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

// Who stands in for replicas may have nothing at all, and is not waited for like them.
constexpr Duration wait_most = std::chrono::milliseconds(500);
// Once enough replicas have told: as long again as that took, and at least this.
constexpr Duration grace = std::chrono::milliseconds(100);

struct Answer {
  bool kept = false;  // by one that is no replica of the key
  Result<FetchAnswer> fetched;
};
using Answers = Inbox<Answer>;

// The object only if it is not what this node has, nor nothing.
Task<void> ask(Collaborators with, NodeId node, FetchOrder order, std::uint64_t digest_here,
               Instant deadline, std::shared_ptr<Answers> answers) {
  order.digest_only = true;
  Result<FetchAnswer> answer = co_await fetch_from(with.loop.peers(), node, order, deadline);
  if (answer && answer->digest != digest_here && !answer->context.empty()) {
    order.digest_only = false;
    answer = co_await fetch_from(with.loop.peers(), node, order, deadline);
  } else if (answer) {
    answer->object.reset();
  }
  answers->send({order.kept, std::move(answer)});
}

struct Asked {
  std::size_t replicas = 0;
  std::size_t stand_ins = 0;
};

// All that answer at all; and where replicas are away those who may keep writes for them, which may
// be all that is left of one.
Asked ask_others(const Collaborators& with, const Placed& placed, FetchOrder order,
                 std::uint64_t digest_here, Instant deadline,
                 const std::shared_ptr<Answers>& answers) {
  Asked asked;
  const auto ask_one = [&](NodeId node, Instant until, std::size_t& count) {
    if (node == with.self || !with.loop.peers().reachable(node) || with.watch.mute(node)) return;
    with.nursery.spawn(ask(with, node, order, digest_here, until, answers));
    ++count;
  };
  for (const NodeId node : placed.replicas.reads) ask_one(node, deadline, asked.replicas);
  const auto here = std::ranges::count(placed.replicas.reads, with.self);
  const bool all = asked.replicas + static_cast<std::size_t>(here) == placed.replicas.reads.size();
  if (all || !placed.bucket->sloppy) return asked;
  order.kept = true;
  const Instant until = std::min(deadline, with.loop.clock().now() + wait_most);
  for (const NodeId node : fallbacks_of(*placed.view, placed.arc))
    ask_one(node, until, asked.stand_ins);
  return asked;
}

Task<Outcome<CaughtUp>> merge_others(Collaborators with, Placed placed, Lookup lookup,
                                     Instant deadline) {
  std::size_t enough = quorum_size(0, placed.replicas.reads.size());
  const Instant began = with.loop.clock().now();
  const WallTime as_of = with.time();
  const Result<LocalObject> here =
      co_await read_replica(with, placed.arc, placed.data_key, as_of, deadline);
  if (!here && here.error().code == ErrorCode::timeout) co_return too_late(0, enough, false);
  if (!here) co_return local_failure(here.error());
  const auto answers = std::make_shared<Answers>(with.loop.clock());
  FetchOrder order{
      placed.view->changed_at(placed.arc.arc), placed.data_key, placed.arc.n, true, false, as_of};
  Asked open = ask_others(with, placed, std::move(order), digest(here->object), deadline, answers);
  // What only those have that are away cannot be learnt now; two attempts are then shown as one.
  auto told = static_cast<std::size_t>(std::ranges::count(placed.replicas.reads, with.self));
  if (lookup == Lookup::reachable) enough = std::min(enough, told + open.replicas);
  DotSet contexts;
  Instant until = deadline;
  const auto awaits_more = [&] {
    if (told < enough) return open.replicas > 0;
    return open.stand_ins > 0 || (lookup == Lookup::all && open.replicas > 0);
  };
  while (awaits_more()) {
    const Instant now = with.loop.clock().now();
    if (told >= enough) until = std::min(until, now + std::max(grace, now - began));
    std::optional<Answer> answer = co_await answers->next(until);
    if (!answer && told >= enough) break;
    if (!answer) co_return too_late(told, enough, false);
    std::size_t& unanswered = answer->kept ? open.stand_ins : open.replicas;
    check(unanswered > 0);
    --unanswered;
    if (!answer->fetched) continue;
    // Even with equal digests: it may know of a delete that other replicas lack.
    contexts.add(answer->fetched->context);
    if (std::optional<Object>& object = answer->fetched->object) {
      Frame frame{std::move(object->live), std::move(answer->fetched->context), {}};
      AddressedFrame news{placed.arc, placed.data_key, std::move(frame), placed.view->epoch()};
      const Status merged = co_await with.homes.apply(std::move(news));
      if (!merged) co_return local_failure(merged.error());
    }
    if (!answer->kept) ++told;
  }
  if (told < enough) co_return quorum_not_met(told, enough, false);
  co_return CaughtUp{std::move(contexts), told >= quorum_size(0, placed.replicas.reads.size())};
}

using Outcomes = Inbox<Outcome<CaughtUp>>;

Task<void> tell(Task<Outcome<CaughtUp>> merging, std::shared_ptr<Outcomes> ended) {
  Outcome<CaughtUp> outcome = co_await std::move(merging);
  ended->send(std::move(outcome));
}

}  // namespace

// What others tell is merged on this node's disk, which may stand still for longer than anybody
// waits. So that goes on by itself.
Task<Outcome<CaughtUp>> catch_up(Collaborators with, const Placed& placed, Lookup lookup,
                                 Instant deadline) {
  check(reads_first(lookup) && placed.replicas.contains(with.self));
  const auto ended = std::make_shared<Outcomes>(with.loop.clock());
  with.nursery.spawn(tell(merge_others(with, placed, lookup, deadline), ended));
  std::optional<Outcome<CaughtUp>> outcome = co_await ended->next(deadline);
  if (!outcome) co_return too_late(0, quorum_size(0, placed.replicas.reads.size()), false);
  co_return std::move(*outcome);
}

}  // namespace ouro::kv
