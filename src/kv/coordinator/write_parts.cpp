#include "kv/coordinator/write_parts.hpp"

#include "base/check.hpp"
#include "kv/coordinator/restored_values.hpp"
#include "kv/model/context.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/sessions.hpp"
#include "kv/model/targets.hpp"
#include "kv/model/types/rendered.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace ouro::kv::writing {
namespace {

WriteQuorum quorum_of(const cluster::QuorumList& list) {
  return {NodeList(list.replicas.begin(), list.replicas.end()), list.votes, list.primaries};
}

JointQuorum quorum_of(const cluster::Quorums& quorums) {
  const auto& lists = quorums.lists;
  const std::size_t first_joint = quorums.current().size();
  std::optional<WriteQuorum> joint;
  if (first_joint < lists.size()) joint = quorum_of(lists[first_joint]);
  JointQuorum quorum(quorum_of(lists.front()), std::move(joint));
  for (std::size_t i = 1; i < lists.size(); ++i)
    if (i != first_joint) quorum.add_region(quorum_of(lists[i]), lists[i].joint);
  return quorum;
}

LocalTerms local_terms(const WriteOrder& order, const cluster::BucketProperties& bucket,
                       const WriteDemands& demands) {
  LocalTerms terms;
  terms.durability = on_disk(demands.durability);
  terms.conflicts = bucket.conflicts;
  terms.type = bucket.type;
  terms.require_context = bucket.require_context;
  terms.keep_ttl = order.terms.keep_ttl && !is_composite(bucket.type);  // see TypedWrite
  terms.siblings_max = bucket.siblings_max;
  terms.ttl_seconds = ttl_of(order, bucket);
  terms.restored_expiry = order.terms.restored_expiry;
  return terms;
}

Failure bad_context(const Error& error) {
  Failure failure;
  failure.code = FailureCode::bad_context;
  failure.detail = error.message;
  return failure;
}

}  // namespace

Tally::Tally(const Placed& placed, const WriteDemands& demands, NodeId self)
    : quorum_(quorum_of(demands.quorums)),
      waited_for_(other_replicas(placed.replicas, self)),
      self_(self),
      sloppy_(demands.sloppy),
      removed_(placed.view->node(self) == nullptr) {}

void Tally::take(const Answer& answer) {
  // Each replica gives one final answer.
  if (answer.node == self_) {
    check(!std::exchange(here_, true));
  } else if (!answer.early) {
    const auto replica = std::ranges::find(waited_for_, answer.node);
    check(replica != waited_for_.end());
    waited_for_.erase(replica);
  }
  if (answer.status) {
    if (!answer.context.empty()) missed_.add(answer.context);
    return quorum_.acknowledge(answer.node);
  }
  stale_ = stale_ || answer.status.error().code == ErrorCode::stale_epoch;
  // What a node keeps that is no member any more goes with it.
  const bool lasts = answer.holder && !(removed_ && *answer.holder == self_);
  if (sloppy_ && lasts) quorum_.acknowledge_hint(answer.node, *answer.holder);
  if (!answer.early) quorum_.refuse(answer.node);
}

bool Tally::open() const {
  const WriteState state = quorum_.state();
  return state == WriteState::waiting || (state == WriteState::lost && stale_ && !here_);
}

NodeList other_replicas(const cluster::Replicas& replicas, NodeId self) {
  NodeList nodes;
  for (const NodeId node : replicas.writes)
    if (node != self) nodes.push_back(node);
  for (const NodeId node : replicas.joint)
    if (node != self && std::ranges::find(nodes, node) == nodes.end()) nodes.push_back(node);
  return nodes;
}

NodeList in_region(const cluster::View& view, NodeList nodes, cluster::RegionId region) {
  const auto is_elsewhere = [&](NodeId node) { return view.region_of(node) != region; };
  nodes.erase(std::remove_if(nodes.begin(), nodes.end(), is_elsewhere), nodes.end());
  return nodes;
}

bool has_others(const cluster::Replicas& replicas, NodeId self) {
  const auto other = [self](NodeId node) { return node != self; };
  return std::ranges::any_of(replicas.writes, other) || std::ranges::any_of(replicas.joint, other);
}

std::size_t size_of(const WriteOrder& order) {
  return order.name.bucket.size() + order.name.key.size() + order.value.size() +
         order.content_type.size() + order.meta.size() +
         (order.context ? order.context->size() : 0);
}

SessionTag session_tag(const WriteTerms& terms) {
  if (terms.attempt == Attempt::replay) return {};
  SessionTag tag = parse_session_key(terms.idempotency_key);
  tag.retry = tag && terms.attempt == Attempt::retry;
  return tag;
}

bool is_delayed(const SessionTag& tag, WallTime now, Duration left) {
  const auto timeout = std::chrono::duration_cast<ClockOffset>(std::max(left, Duration()));
  return tag && !tag.retry &&
         now > tag.birth + static_cast<WallTime>(timeout.count()) + birth_lead_max;
}

Outcome<LocalWrite> local_write(const WriteOrder& order, const Placed& placed,
                                const WriteDemands& demands) {
  LocalWrite write;
  write.terms = local_terms(order, *placed.bucket, demands);
  write.epoch = placed.view->epoch();
  write.arc = placed.arc;
  write.data_key = placed.data_key;
  write.last_resort = order.last_resort;
  if (order.context) {
    Result<DotSet> context =
        decode_context(*order.context, placed.key_hash, placed.view->founding_mark());
    if (!context) return bad_context(context.error());
    write.context = std::move(*context);
  }
  if (order.is_record) {
    Outcome<std::vector<Sibling>> values = restored_values(order.value);
    if (!values) return values.error();
    write.terms.restored_expiry = values->front().expires;
    write.value = std::move(values->front());
    values->erase(values->begin());
    write.newer_values = std::move(*values);
    return write;
  }
  const bool is_counter = placed.bucket->type == cluster::BucketType::counter;
  if (order.removes && order.terms.idempotency_key.empty() && !is_counter) return write;
  write.value.emplace();
  write.value->removed = order.removes;
  // A document has no content type, and a patch differs from a PUT of the same body.
  if (placed.bucket->type == cluster::BucketType::value)
    write.value->content_type = order.content_type;
  else if (order.update == Update::patch)
    write.value->content_type = "patch";
  else if (order.update == Update::renew)
    write.value->content_type = "renew";
  write.value->value = order.value;
  write.value->meta = order.meta;
  if (order.terms.idempotency_key.empty()) return write;
  write.value->idempotency_key = order.terms.idempotency_key;
  write.value->tag = session_tag(order.terms);
  return write;
}

Failure stale_epoch(Epoch epoch, bool indeterminate) {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.retryable = true;
  failure.indeterminate = indeterminate;
  failure.detail =
      "the cluster changed during the request (it began at epoch " + std::to_string(epoch) + "): ";
  failure.detail += indeterminate
                        ? "the write may still take effect; read the key, or retry the write"
                        : "nothing was done; try again";
  return failure;
}

Failure still_behind() {
  Failure failure = stale_epoch(0, false);
  failure.detail = "the coordinating node was down and has not caught up on this arc: try again";
  return failure;
}

Failure nothing_to_remove_from() {
  Failure failure = quorum_not_met(0, 1, false);
  failure.detail =
      "no primary replica of the key responded, so this node cannot tell what to remove or renew: "
      "nothing was done; try again when one is up";
  return failure;
}

Failure left_to_next(Failure failure) {
  failure.code = FailureCode::stale_epoch;
  return failure;
}

Failure commit_failure(const Error& error, const Lateness& lateness, const Placed& placed,
                       const WriteDemands& demands) {
  if (lateness.overdue) {
    Failure failure = too_late(0, demands.w, false);
    failure.code = FailureCode::overdue;
    return failure;
  }
  if (lateness.birth != 0) {
    Failure failure;
    failure.code = FailureCode::attempt_too_old;
    failure.birth = lateness.birth;
    failure.detail =
        "the birth in the idempotency key is outside the range that this key remembers, so this "
        "attempt did nothing: if no earlier one can have been applied, use a new session; "
        "otherwise read the key";
    return failure;
  }
  // Another replica must coordinate, or the same under a newer view.
  if (error.code == ErrorCode::stale_epoch || error.code == ErrorCode::unreachable) {
    Failure failure = stale_epoch(placed.view->epoch(), false);
    if (error.code == ErrorCode::unreachable) failure.detail = "nothing was done: " + error.message;
    return failure;
  }
  if (error.code == ErrorCode::timeout) return too_late(0, demands.w, false);
  if (error.code == ErrorCode::unsupported) return {FailureCode::too_large, error.message};
  Failure failure = local_failure(error);
  // The key has no room for the write, which means something else for each type.
  if (failure.code == FailureCode::too_many_siblings && is_composite(placed.bucket->type))
    failure.code = placed.bucket->type == cluster::BucketType::counter ? FailureCode::overflow
                                                                       : FailureCode::too_large;
  return failure;
}

std::optional<Failure> lost_on_its_way(const Error& error) {
  switch (error.code) {
    case ErrorCode::unreachable:
    case ErrorCode::busy:
    case ErrorCode::invalid_argument:  // too large to be sent
      return std::nullopt;
    case ErrorCode::timeout:
      return no_word(true);
    default:
      return no_word(false);
  }
}

Failure unreadable(const Error& error) {
  Failure failure = no_word(false);
  failure.detail = error.message;
  return failure;
}

}  // namespace ouro::kv::writing
