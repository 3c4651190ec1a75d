#include "kv/scan/name_reader.hpp"

#include "kv/model/failure.hpp"
#include "kv/model/read_scope.hpp"
#include "kv/scan/page_requests.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace ouro::kv {
namespace {

Failure index_building() {
  return {FailureCode::index_building,
          "too few replicas have built the index yet: retry, or see ouro index show", true};
}

/// A read of one key costs about as much as moving this many bytes.
constexpr double bytes_worth_a_read = 4096;

std::vector<NodeId> slow_nodes(const cluster::View& view, const ReplicaSelector& selector) {
  std::vector<NodeId> nodes;
  for (const cluster::Node& node : view.nodes())
    if (!selector.is_prompt(node.id)) nodes.push_back(node.id);
  return nodes;
}

/// Reduces `order.keys` to what a node with `share` of the arcs is likely to have of them. Where
/// the excess would cost more than reading the page's values afterwards, it asks for outlines.
void limit_to_share(NameOrder& order, double share, const cluster::View& view, bool is_remote) {
  const double expected = order.keys * share;
  // Hashed keys are binomially distributed. The keys of a partition come in runs.
  const double margin = view.bucket(order.bucket).placement.empty()
                            ? 3 * std::sqrt(expected * (1 - share)) + 1
                            : expected / 4 + 16;
  order.keys = std::min(order.keys, static_cast<std::uint32_t>(std::ceil(expected + margin)));
  const double excess = order.keys - expected;
  if (is_remote && excess > 0 && order.values && !order.records)
    order.value_bytes_max =
        static_cast<std::uint32_t>(bytes_worth_a_read * std::max(1.0, expected / excess));
}

}  // namespace

/// The requests of one read, for all its plans. A replica that is asked the same again would only
/// add to the load that has made another one fail.
class NameReader::Requests {
 public:
  Requests(const NameReader& reader, const NameOrder& order, Instant deadline)
      : reader_(reader),
        order_(order),
        deadline_(deadline),
        fan_out_(reader.with_.loop, reader.with_.nursery, reader.with_.self, deadline) {}

  /// Asks for the shares of `plan` that are neither here nor under way.
  void send(const PlanPointer& plan) {
    const NodeId self = reader_.with_.self;
    if (plans_.empty() || plans_.back() != plan) plans_.push_back(plan);
    for (const auto& [node, share] : plan->shares)
      if (node != self) send(node, share, *plan->view);
    // This node reads while the others' requests are on their way.
    if (plan->shares.contains(self)) send(self, plan->shares.at(self), *plan->view);
  }

  /// Returns the errors among the next responses.
  Task<std::vector<ErrorCode>> receive(Coverage& coverage) {
    std::vector<ErrorCode> errors;
    if (has_pages(*plans_.back())) co_return errors;
    auto responses = co_await await_pages(fan_out_, coverage);
    for (auto& [node, request, page] : responses) {
      if (page) {
        sent_[request].page = std::move(*page);
      } else {
        sent_[request].share = nullptr;
        errors.push_back(page.error().code);
      }
    }
    co_return errors;
  }

  void give_up(Coverage& coverage) const {
    for (const auto& late : fan_out_.pending()) coverage.failed(late.node);
  }

  /// Counts the responses for the first arc of `plan` that lacks one.
  Failure timeout(const Plan& plan) {
    for (ring::Arc arc = 0; arc < plan.needed.size(); ++arc) {
      const auto late = std::ranges::count_if(plan.shares, [&](const auto& share) {
        return share.second.arcs.contains(arc) && is_awaited(share.first, share.second);
      });
      if (late > 0)
        return too_late(plan.needed[arc] - static_cast<std::size_t>(late), plan.needed[arc], false);
    }
    return too_late(0, 1, false);
  }

  /// Merges the pages of the first plan that has them all.
  std::optional<ToldNames> merge() {
    for (const PlanPointer& plan : plans_) {
      if (!has_pages(*plan)) continue;
      std::vector<NamePage> pages;
      for (const auto& [node, share] : plan->shares)
        if (is_wanted(share)) pages.push_back(*std::move(find(node, share)->page));
      ToldNames names = merge_names(std::move(pages), plan->needed, order_.backwards);
      names.may_have_missed = plan->may_have_missed;
      return names;
    }
    return std::nullopt;
  }

 private:
  struct Sent {
    NodeId node;
    const Plan::Share* share;  // in plans_; null if the request has failed
    std::optional<NamePage> page{};
  };

  bool is_wanted(const Plan::Share& share) const {
    const auto has = [&share](ring::Arc arc) { return share.arcs.contains(arc); };
    return order_.within.empty() || std::ranges::any_of(order_.within, has);
  }
  bool is_awaited(NodeId node, const Plan::Share& share) {
    const Sent* const sent = find(node, share);
    return is_wanted(share) && (sent == nullptr || !sent->page);
  }
  bool has_pages(const Plan& plan) {
    return std::ranges::none_of(
        plan.shares, [this](const auto& share) { return is_awaited(share.first, share.second); });
  }
  Sent* find(NodeId node, const Plan::Share& share) {
    const auto found = std::ranges::find_if(sent_, [&](const Sent& sent) {
      return sent.node == node && sent.share != nullptr && *sent.share == share;
    });
    return found != sent_.end() ? &*found : nullptr;
  }
  void send(NodeId node, const Plan::Share& share, const cluster::View& view) {
    if (!is_wanted(share) || find(node, share) != nullptr) return;
    NameOrder order = order_;
    order.arcs = order.within.empty() ? share.arcs : ArcMask(order.arc_count);
    order.full = share.full;
    for (const ring::Arc arc : order.within)
      if (share.arcs.contains(arc)) order.arcs.add(arc);
    if (!order.only_arc)
      limit_to_share(order, static_cast<double>(share.arcs.count()) / order.arc_count, view,
                     node != reader_.with_.self);
    sent_.push_back({node, &share});
    fan_out_.start(node,
                   request_page(reader_.with_, reader_.source_, node, std::move(order), deadline_));
  }

  const NameReader& reader_;
  const NameOrder& order_;
  Instant deadline_;
  cluster::FanOut<NamePage> fan_out_;
  std::vector<PlanPointer> plans_;
  std::vector<Sent> sent_;  // by request
};

Outcome<NameReader::PlanPointer> NameReader::make_plan(std::shared_ptr<const cluster::View> view,
                                                       const Asked& asked,
                                                       Coverage& coverage) const {
  const Reachable is_read = [&](NodeId node) { return coverage.selector().is_available(node); };
  const std::uint32_t arc_count = view->ring().arc_count();
  const auto plan = std::make_shared<Plan>();
  plan->view = view;
  plan->asked = asked;
  plan->avoided = slow_nodes(*view, coverage.selector());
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
    const Completeness verdict = coverage.judge(arc, quorums, is_read);
    if (verdict == Completeness::lacking) return coverage.survey().catching_up(*view);
    plan->may_have_missed = plan->may_have_missed || verdict == Completeness::unknown;
    const std::vector<NodeId> nodes = coverage.choose(quorums);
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
  Coverage coverage = coverage_for(with_, view, std::move(survey));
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
  if (!usual || plan == nullptr || plan->view != view || plan->asked != asked ||
      plan->avoided != slow_nodes(*view, coverage.selector())) {
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    if (!made) co_return made.error();
    plan = *made;
    if (usual) last_ = plan;
  }
  bool unbuilt = false;
  Requests requests(*this, order, deadline);
  std::optional<Failure> overload;  // also explains later timeouts
  while (true) {
    requests.send(plan);
    const std::vector<ErrorCode> errors = co_await requests.receive(coverage);
    for (const ErrorCode error : errors) {
      if (error == ErrorCode::stale_epoch) co_return cluster_changed_during_scan();
      // A node does not know the order of its names.
      if (error == ErrorCode::unsupported && order.index == 0) co_return std::optional<ToldNames>();
      unbuilt = unbuilt || (order.index != 0 && error == ErrorCode::not_found);
    }
    if (std::optional<ToldNames> names = requests.merge()) co_return names;
    if (coverage.overload()) overload = coverage.overload();
    const auto is_viable = [&] {
      return std::ranges::none_of(
          plan->shares, [&](const auto& share) { return coverage.has_failed(share.first); });
    };
    if (with_.loop.clock().now() >= deadline) {
      const bool has_waited = coverage.waits_for_slow();
      requests.give_up(coverage);
      if (!has_waited || is_viable()) co_return overload.value_or(requests.timeout(*plan));
    }
    if (is_viable()) continue;
    coverage.selector().refresh();
    Outcome<PlanPointer> made = make_plan(view, asked, coverage);
    if (!made && coverage.wait_for_slow())
      made = is_viable() ? plan : make_plan(view, asked, coverage);
    if (!made) co_return unbuilt ? index_building() : overload.value_or(made.error());
    plan = *made;
  }
}

}  // namespace ouro::kv
