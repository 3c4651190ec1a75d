#include "kv/scan/name_reader.hpp"

#include "kv/model/failure.hpp"
#include "kv/model/read_scope.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::kv {
namespace {

Failure index_building() {
  return {FailureCode::index_building,
          "too few replicas have built the index yet: retry, or see ouro index show", true};
}

/// The pages that the attempts of one read have brought. A replica that is asked the same again
/// would only add to the load that has made another one fail.
template <class Plan>
class ReceivedPages {
 public:
  void add(const std::shared_ptr<const Plan>& plan, NodeId node, NamePage page) {
    entries_.push_back({plan, node, std::move(page)});
  }
  /// The part of `plan` that has no pages yet.
  std::shared_ptr<const Plan> missing(const std::shared_ptr<const Plan>& plan) const {
    if (entries_.empty()) return plan;
    auto rest = std::make_shared<Plan>(*plan);
    for (const Entry& entry : entries_)
      if (entry.serves(*plan)) rest->shares.erase(entry.node);
    return rest;
  }
  std::vector<NamePage> take(const Plan& plan) {
    std::vector<NamePage> pages;
    pages.reserve(entries_.size());
    for (Entry& entry : entries_)
      if (entry.serves(plan)) pages.push_back(std::move(entry.page));
    return pages;
  }

 private:
  struct Entry {
    bool serves(const Plan& other) const {
      const auto& had = plan->shares.at(node);
      const auto wanted = other.shares.find(node);
      return wanted != other.shares.end() && wanted->second.arcs == had.arcs &&
             wanted->second.full == had.full;
    }
    std::shared_ptr<const Plan> plan;
    NodeId node;
    NamePage page;
  };
  std::vector<Entry> entries_;
};

}  // namespace

bool NameReader::still_good(const Plan& plan, const cluster::View& view, const Asked& asked) const {
  return plan.view.get() == &view && plan.asked == asked &&
         std::ranges::all_of(plan.shares, [this](const auto& share) {
           return share.first == with_.self || with_.serves_pages(share.first);
         });
}

Outcome<NameReader::PlanPointer> NameReader::make_plan(std::shared_ptr<const cluster::View> view,
                                                       const Asked& asked,
                                                       Coverage& coverage) const {
  const auto reachable = [this](NodeId node) { return with_.serves_pages(node); };
  const std::uint32_t arc_count = view->ring().arc_count();
  const auto plan = std::make_shared<Plan>();
  plan->view = view;
  plan->asked = asked;
  const auto quorums_of = [&](ring::Arc arc) {
    return scan_quorums(*view, view->replicas(arc, asked.n).reads,
                        view->terms(asked.changing, arc).now, asked.quorum, with_.self);
  };
  plan->needed.resize(arc_count);
  const ring::Arc end = asked.only_arc ? *asked.only_arc + 1 : arc_count;
  for (ring::Arc arc = asked.only_arc.value_or(0); arc < end; ++arc) {
    const ScanQuorums quorums = quorums_of(arc);
    for (const ScanQuorum& quorum : quorums) {
      if (coverage.left(quorum) >= quorum.needed) continue;
      Failure failure = quorum_not_met(coverage.left(quorum), quorum.needed, false);
      const auto answers = [&coverage](NodeId node) { return !coverage.has_failed(node); };
      failure.detail = silent_arcs(*view, quorums_of, answers);
      return failure;
    }
    const Completeness verdict = coverage.judge(arc, quorums, reachable);
    if (verdict == Completeness::lacking) return coverage.survey().catching_up(*view);
    plan->may_have_missed = plan->may_have_missed || verdict == Completeness::unknown;
    const std::vector<NodeId> nodes = coverage.choose(quorums, reachable);
    for (const NodeId node : nodes) {
      const auto share =
          plan->shares.try_emplace(node, Plan::Share{ArcMask(arc_count), ArcMask(arc_count)}).first;
      share->second.arcs.add(arc);
      if (node == nodes.front()) share->second.full.add(arc);
    }
    plan->needed[arc] = static_cast<std::uint8_t>(nodes.size());
  }
  return PlanPointer(plan);
}

Task<Outcome<std::optional<ToldNames>>> NameReader::read(std::shared_ptr<const cluster::View> view,
                                                         NameOrder order,
                                                         cluster::QuorumRequest quorum,
                                                         ReplicaSurvey survey, Instant deadline) {
  order.epoch = view->epoch();
  order.arc_count = view->ring().arc_count();
  order.global = is_global(*view, order.bucket, quorum.scope);
  const bool usual = survey.is_clear();
  Coverage coverage(with_.self, view, std::move(survey));
  const cluster::Terms terms = view->terms(order.bucket, 0);
  Asked asked{order.n, quorum};
  asked.only_arc = order.only_arc;
  if (&terms.now != &terms.joint) {
    asked.changing = order.bucket;
  } else {  // so that the plan serves other buckets with the same quorums
    asked.quorum.votes = quorum.votes.value_or(terms.now.r);
    asked.quorum.scope = quorum.scope.value_or(terms.now.scope);
  }
  PlanPointer plan = last_;
  if (!usual || plan == nullptr || !still_good(*plan, *view, asked)) {
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    if (!made) co_return made.error();
    plan = *made;
    if (usual) last_ = plan;
  }
  bool unbuilt = false;
  ReceivedPages<Plan> received;
  std::optional<Failure> overload;  // also explains later timeouts
  while (true) {
    const PlanPointer missing = received.missing(plan);
    auto responses = co_await ask_all(missing, order, deadline, coverage.waits_for_slow());
    if (responses.aborted == ErrorCode::stale_epoch) co_return cluster_changed_during_scan();
    // A node does not know the order of its names.
    if (responses.aborted) co_return std::optional<ToldNames>();
    for (auto& [node, page] : responses.pages) received.add(plan, node, std::move(page));
    if (responses.failed.empty()) {
      ToldNames names = merge_names(received.take(*plan), plan->needed, order.backwards);
      names.may_have_missed = plan->may_have_missed;
      co_return std::optional<ToldNames>(std::move(names));
    }
    for (const auto& [node, error] : responses.failed) {
      coverage.failed(node, error);
      unbuilt = unbuilt || (order.index != 0 && error.code == ErrorCode::not_found);
    }
    if (coverage.overload()) overload = coverage.overload();
    if (with_.loop.clock().now() >= deadline && !coverage.waits_for_slow())
      co_return overload.value_or(too_late(0, plan->needed[order.only_arc.value_or(0)], false));
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    const auto reachable = [this](NodeId node) { return with_.serves_pages(node); };
    if (!made && coverage.wait_for_slow(reachable)) made = make_plan(view, asked, coverage);
    if (!made) co_return unbuilt ? index_building() : overload.value_or(made.error());
    plan = *made;
  }
}

Task<FanOut<NameOrder>::Responses> NameReader::ask_all(PlanPointer plan, NameOrder order,
                                                       Instant deadline, bool patient) {
  const std::array errors{ErrorCode::stale_epoch, ErrorCode::unsupported};
  const std::span<const ErrorCode> abort_on(errors.data(), order.index == 0 ? errors.size() : 1);
  FanOut<NameOrder> fan_out(with_, source_, deadline,
                            patient ? deadline - with_.loop.clock().now() : page_failover_time);
  const std::uint64_t keys = order.keys;
  std::optional<NameOrder> own;
  for (const auto& [node, share] : plan->shares) {
    order.arcs = share.arcs;
    order.full = share.full;
    if (!order.within.empty()) {
      order.arcs = ArcMask(order.arc_count);
      for (const ring::Arc arc : order.within)
        if (share.arcs.contains(arc)) order.arcs.add(arc);
      if (order.arcs.count() == 0) continue;
    }
    // Names know no arcs: a node with a part of these has about that part of the next keys.
    const std::uint64_t expected =
        order.only_arc ? keys : keys * share.arcs.count() / order.arc_count;
    order.keys = static_cast<std::uint32_t>(std::min(keys, expected * 5 / 4 + 16));
    if (node == with_.self)
      own = order;
    else
      fan_out.send(node, order);
  }
  if (own) co_await fan_out.call(with_.self, std::move(*own));  // while the others are on their way
  co_return co_await fan_out.collect(abort_on);
}

}  // namespace ouro::kv
