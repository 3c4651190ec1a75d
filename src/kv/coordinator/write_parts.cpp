#include "kv/coordinator/write_parts.hpp"

#include "kv/model/context.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::kv::writing {
namespace {

// The quorums of a write: of the arc's list, and while the arc moves of the other list too.
JointQuorum quorum_of(const Placed& placed, const Asked& asked, const WriteDemands& demands) {
  const auto list = [](std::span<const NodeId> nodes) {
    return std::vector<NodeId>(nodes.begin(), nodes.end());
  };
  std::optional<WriteQuorum> joint;
  if (const std::size_t size = placed.replicas.joint.size(); size > 0) {
    const cluster::BucketProperties& bucket = *placed.joint;
    const std::size_t pw = std::min<std::size_t>(size, asked.terms.pw.value_or(bucket.pw));
    const std::size_t w = std::min(size, quorum_size(asked.w.value_or(bucket.w), size));
    joint.emplace(list(placed.replicas.joint), std::max(w, pw), pw);
  }
  return JointQuorum(WriteQuorum(list(placed.replicas.writes), demands.w, demands.pw),
                     std::move(joint));
}

LocalTerms local_terms(const WriteOrder& order, const cluster::BucketProperties& bucket,
                       const WriteDemands& demands) {
  LocalTerms terms;
  terms.durability = on_disk(demands.durability);
  terms.conflicts = bucket.conflicts;
  terms.require_context = bucket.require_context;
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

ApplyOrder apply_order(const Spreading& job) {
  ApplyOrder order;
  order.epoch = job.placed.view->changed_at(job.placed.arc.arc);
  order.data_key = job.placed.data_key;
  order.n = job.placed.arc.n;
  order.frame = job.local.frame;
  order.durability = job.demands.durability;
  return order;
}

Tally::Tally(const Placed& placed, const Asked& asked, const WriteDemands& demands, NodeId self)
    : quorum_(quorum_of(placed, asked, demands)),
      waited_for_(others(placed.replicas, self)),
      self_(self),
      removed_(placed.view->node(self) == nullptr) {}

void Tally::take(const Answer& answer) {
  here_ = here_ || answer.node == self_;
  if (!answer.early) std::erase(waited_for_, answer.node);
  if (answer.status) return quorum_.acknowledge(answer.node);
  stale_ = stale_ || answer.status.error().code == ErrorCode::stale_epoch;
  // What a node keeps that is no member any more goes with it.
  const bool lasts = answer.holder && !(removed_ && *answer.holder == self_);
  if (lasts) quorum_.acknowledge_hint(answer.node, *answer.holder);
  if (!answer.early) quorum_.refuse(answer.node);
}

bool Tally::open() const {
  const WriteState state = quorum_.state();
  return state == WriteState::waiting || (state == WriteState::lost && stale_ && !here_);
}

std::vector<NodeId> others(const cluster::Replicas& replicas, NodeId self) {
  std::vector<NodeId> nodes(replicas.writes.begin(), replicas.writes.end());
  for (const NodeId node : replicas.joint)
    if (std::ranges::find(nodes, node) == nodes.end()) nodes.push_back(node);
  std::erase(nodes, self);
  return nodes;
}

Outcome<LocalWrite> local_write(WriteOrder& order, const Placed& placed,
                                const WriteDemands& demands) {
  LocalWrite write;
  write.terms = local_terms(order, *placed.bucket, demands);
  write.epoch = placed.view->epoch();
  write.arc = placed.arc;
  write.data_key = placed.data_key;
  write.last_resort = order.last_resort;
  if (order.context) {
    Result<DotSet> context = decode_context(*order.context, placed.key_hash);
    if (!context) return bad_context(context.error());
    write.context = std::move(*context);
  }
  if (order.removes && order.terms.idempotency_key.empty()) return write;
  write.value.emplace();
  write.value->removed = order.removes;
  write.value->content_type = std::move(order.content_type);
  write.value->value = std::move(order.value);
  write.value->meta = std::move(order.meta);
  write.value->idempotency_key = order.terms.idempotency_key;
  return write;
}

bool not_let_in(const Error& error) {
  return error.code == ErrorCode::stale_epoch || error.code == ErrorCode::unreachable;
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
