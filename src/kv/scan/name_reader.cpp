#include "kv/scan/name_reader.hpp"

#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"
#include "kv/scan/name_wire.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

// A replica that has not answered for so long is given up for this request.
constexpr Duration patience = 2s;

struct Answer {
  NodeId node{};
  Result<NamePage> page = NamePage();
};
using Answers = Inbox<Answer>;

Task<void> ask(Collaborators with, NodeId node, NameOrder order, Instant deadline,
               std::shared_ptr<Answers> answers) {
  // Somebody waits for a few keys; a long list may take its time.
  const PeerLane lane = order.keys <= few_names ? PeerLane::foreground : PeerLane::bulk;
  Message request = encode(order);
  const auto reply = co_await with.loop.peers().call(node, lane, std::move(request), deadline);
  Answer answer;
  answer.node = node;
  if (reply) {
    answer.page = decode_names(*reply);
  } else {
    answer.page = reply.error();
  }
  answers->send(std::move(answer));
}

Failure changed() {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.detail = "the cluster changed during the scan: try again";
  failure.retryable = true;
  return failure;
}

}  // namespace

/// What the nodes of a plan said.
struct NameReader::Heard {
  std::vector<NamePage> pages;
  std::set<NodeId> failed;  ///< Did not answer, or not well.
  bool changed = false;     ///< The cluster: somebody knows better.
  bool unordered = false;   ///< Somebody does not know the order of its names.
};

bool NameReader::still_good(const Plan& plan, const cluster::View& view, const Asked& asked) const {
  return plan.view.get() == &view && plan.asked == asked &&
         std::ranges::all_of(plan.shares, [this](const auto& share) {
           return share.first == with_.self || with_.loop.peers().reachable(share.first);
         });
}

Outcome<NameReader::PlanPointer> NameReader::make_plan(std::shared_ptr<const cluster::View> view,
                                                       const Asked& asked,
                                                       Coverage& coverage) const {
  const auto reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  const std::uint32_t arc_count = view->ring().arc_count();
  const auto plan = std::make_shared<Plan>();
  plan->view = view;
  plan->asked = asked;
  const auto needed_of = [&](ring::Arc arc, std::size_t owners) {
    const unsigned r = asked.changing.empty() ? asked.r : view->terms(asked.changing, arc).now.r;
    return std::min(quorum_size(r, owners), owners);
  };
  for (ring::Arc arc = 0; arc < arc_count; ++arc) {
    const std::span<const NodeId> replicas = view->replicas(arc, asked.n).reads;
    const std::size_t needed = needed_of(arc, replicas.size());
    const std::vector<NodeId> nodes = coverage.choose(replicas, needed, reachable);
    if (nodes.size() < needed) {
      Failure failure = quorum_not_met(coverage.left(replicas), needed, false);
      const auto answers = [&coverage](NodeId node) { return coverage.left({&node, 1}) > 0; };
      failure.detail = silent_arcs(*view, asked.n, needed_of, answers);
      return failure;
    }
    for (const NodeId node : nodes) {
      const auto share =
          plan->shares.try_emplace(node, Plan::Share{ArcMask(arc_count), ArcMask(arc_count)}).first;
      share->second.arcs.add(arc);
      if (node == nodes.front()) share->second.full.add(arc);
    }
    plan->needed.push_back(static_cast<std::uint8_t>(needed));
  }
  return PlanPointer(plan);
}

Task<Outcome<std::optional<ToldNames>>> NameReader::read(std::shared_ptr<const cluster::View> view,
                                                         NameOrder order, std::optional<unsigned> r,
                                                         Instant deadline) {
  order.epoch = view->epoch();
  order.arc_count = view->ring().arc_count();
  Coverage coverage(with_.self);
  const cluster::Terms terms = view->terms(order.bucket, 0);
  Asked asked{order.n, r.value_or(terms.now.r)};
  if (!r && &terms.now != &terms.joint) asked = {order.n, 0, order.bucket};
  PlanPointer plan = last_;
  if (plan == nullptr || !still_good(*plan, *view, asked)) {
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    if (!made) co_return made.error();
    plan = last_ = *made;
  }
  while (true) {
    Heard heard = co_await ask_all(plan, order, deadline);
    if (heard.changed) co_return changed();
    if (heard.unordered) co_return std::optional<ToldNames>();
    if (heard.failed.empty())
      co_return std::optional<ToldNames>(
          merge_names(std::move(heard.pages), plan->needed, order.backwards));
    for (const NodeId node : heard.failed) coverage.failed(node);
    if (with_.loop.clock().now() >= deadline) co_return too_late(0, plan->needed.front(), false);
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    if (!made) co_return made.error();
    plan = *made;
  }
}

Task<NameReader::Heard> NameReader::ask_all(PlanPointer plan, NameOrder order, Instant deadline) {
  const auto answers = std::make_shared<Answers>(with_.loop.clock());
  const Instant patient = std::min(deadline, with_.loop.clock().now() + patience);
  const std::uint64_t keys = order.keys;
  Heard heard;
  std::optional<NameOrder> own;
  for (const auto& [node, share] : plan->shares) {
    order.arcs = share.arcs;
    order.full = share.full;
    // Names know no arcs: a node with a part of these has about that part of the next keys.
    const std::uint64_t expected = keys * share.arcs.count() / order.arc_count;
    order.keys = static_cast<std::uint32_t>(std::min(keys, expected * 5 / 4 + 16));
    heard.failed.insert(node);  // until it has answered
    if (node == with_.self)
      own = order;
    else
      with_.nursery.spawn(ask(with_, node, order, patient, answers));
  }
  if (own) {
    // While the others are on their way.
    Answer answer;
    answer.node = with_.self;
    answer.page = co_await source_.names(std::move(*own), patient);
    answers->send(std::move(answer));
  }
  for (std::size_t left = plan->shares.size(); left > 0; --left) {
    std::optional<Answer> answer = co_await answers->next(patient);
    if (!answer) break;
    if (answer->page) {
      heard.pages.push_back(std::move(*answer->page));
      heard.failed.erase(answer->node);
      continue;
    }
    const ErrorCode error = answer->page.error().code;
    heard.changed = heard.changed || error == ErrorCode::stale_epoch;
    heard.unordered = heard.unordered || error == ErrorCode::unsupported;
    if (heard.changed || heard.unordered) break;
  }
  co_return heard;
}

}  // namespace ouro::kv
