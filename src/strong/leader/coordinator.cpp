#include "strong/leader/coordinator.hpp"

#include "base/check.hpp"
#include "cluster/state/names.hpp"
#include "cluster/state/view.hpp"
#include "strong/entry_size.hpp"
#include "strong/model/commit.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/claims.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration abort_timeout = std::chrono::seconds(2);
/// One for the claims, and one for the keys that they name.
constexpr unsigned replans_max = 2;
/// A call can report its timeout slightly before the deadline.
constexpr Duration timeout_slack = std::chrono::milliseconds(25);

Failure too_much_replaced() {
  return {FailureCode::txn_too_large, "the transaction replaces or deletes more than " +
                                          std::to_string(replaced_size_max) +
                                          " bytes in one shard, which keeps old values; split it"};
}

/// The sender retries after no_leader, so a write waits for a suspension to end.
std::optional<Failure> check_open(const TermContext& term, const TxnCall& call, bool writes) {
  if (writes && !cluster::takes_values(term.host.properties()))
    return Failure{FailureCode::no_leader, "the bucket is being dropped; nothing was done"};
  return term.restore_gate().admit(call);
}

}  // namespace

void Coordinator::execute(CallHandle call, TxnCall request, TxnPlan plan) {
  admit({call, std::move(request), std::move(plan)});
}

void Coordinator::execute(CallHandle call, ClaimCall request, TxnPlan plan) {
  admit({.call = call, .plan = std::move(plan), .claims = std::move(request)});
}

void Coordinator::admit(Attempt attempt) {
  const CallHandle call = attempt.call;
  const TxnPlan& plan = attempt.plan;
  if (auto failure = term_.ownership.check(call, plan.shards[0].reads))
    return term_.calls.respond(call, *failure);
  if (plan.traits.writes) {
    if (auto failure = term_.journal.check_writable(plan.traits.grows))
      return term_.calls.respond(call, *failure);
    if (term_.memory.exhausted()) return term_.calls.respond(call, leader_memory_exhausted());
  }
  // The common case needs no holds: nothing can happen between its read and its write.
  const ReadSet& reads = attempt.plan.shards[0].reads;
  const bool meets_cut = plan.traits.writes && (term_.pins.any() || term_.pause.covers(reads));
  if (!meets_cut && attempt.plan.shards.size() == 1 && term_.holds.is_free(reads)) {
    if (Result<SeenRows> seen = term_.reader.try_read(reads)) {
      if (auto failure = term_.remover.check_overdue(call, reads, seen->read))
        return term_.calls.respond(call, *failure);
      attempt.seen = seen->ticket;
      attempt.reads.push_back(std::move(seen->read));
      if ((term_.shard() == 0 || leases_of(attempt).empty()) && costly_tests_of(attempt).empty() &&
          try_read_old_rows(attempt))
        return decide(std::move(attempt));
      attempt.reads.clear();
    }
  }
  start(std::move(attempt));
}

void Coordinator::tidy_leases(std::vector<Attachment> listed, bool ended, Instant deadline,
                              std::move_only_function<void(bool)> done) {
  std::vector<NamedKey> keys;
  keys.reserve(listed.size());
  for (const Attachment& attachment : listed) keys.push_back({attachment.key, ended, false});
  const TxnTraits traits{.writes = ended, .uses_leases = true};
  start({.call = {0, deadline},
         .plan = plan_keys(std::move(keys), traits, term_.layout),
         .listed = std::move(listed),
         .done = std::move(done)});
}

void Coordinator::inquire(CallHandle call, const InquireCall& inquiry) {
  // After a recovery, a leader of the old group may be asked about an attempt of the new one.
  const bool running =
      running_.contains(inquiry.attempt) || inquiry.attempt.era > term_.host.facts().era;
  if (!is_aborted(inquiry, running, delivery_.find(inquiry.attempt)))
    return term_.calls.respond(call, Verdict{false});
  term_.calls.respond_read(call, term_.journal.last(), Verdict{true});
}

void Coordinator::start(Attempt attempt) {
  attempt.call.depth = attempt.plan.splits.depth_of(term_.shard(), term_.layout.first_shards);
  if (auto failure = term_.ownership.check(attempt.call, attempt.plan.shards[0].reads)) {
    return term_.effects.defer([this, refused = std::move(attempt), why = *failure]() mutable {
      fail(std::move(refused), why);
    });
  }
  const UniqueId id = attempt.id = term_.next_id();
  attempt.hold =
      term_.holds.acquire(claims_of(attempt.plan.shards[0].reads), attempt.call.deadline,
                          [this, id, deadline = attempt.call.deadline](bool granted) {
                            if (!granted)
                              return fail(take(id), holds_not_granted(term_.host.now(), deadline));
                            read_home(id);
                          });
  running_.emplace(id, std::move(attempt));
}

void Coordinator::read_home(const UniqueId& id) {
  term_.reader.read(running_.at(id).plan.shards[0].reads, [this, id](Result<SeenRows> seen) {
    if (!seen) return fail(take(id), storage_failure(seen.error()));
    Attempt& attempt = running_.at(id);
    if (auto failure =
            term_.remover.check_overdue(attempt.call, attempt.plan.shards[0].reads, seen->read))
      return fail(take(id), *failure);
    attempt.seen = seen->ticket;
    attempt.gathering = Gathering(attempt.plan.shards.size(), true);
    gather(id, std::move(seen->read));
  });
}

void Coordinator::gather(const UniqueId& id, ShardRead home) {
  gathered(id, running_.at(id).gathering.next_round().front().index, std::move(home));
}

void Coordinator::gathered(const UniqueId& id, std::size_t index, Gathering::Response response) {
  Attempt& attempt = running_.at(id);
  // Waiting for memory with holds could deadlock. Reads go on, because nothing retries them.
  if (const auto* const read = std::get_if<ShardRead>(&response);
      read != nullptr && !attempt.gathering.has_ended()) {
    attempt.gathered_bytes += gathered_size(*read);
    if (!term_.calls.hold_rows(attempt.call, attempt.gathered_bytes) && attempt.plan.traits.writes)
      return fail(take(id), leader_memory_exhausted());
  }
  switch (attempt.gathering.record(index, std::move(response), attempt.plan, attempt.reads)) {
    case Gathering::Step::wait:
      return;
    case Gathering::Step::ask:
      return prepare_round(attempt);
    case Gathering::Step::evaluate:
      return test_conditions(attempt);
    case Gathering::Step::retry:
      return retry(id);
    case Gathering::Step::fail:
      const Failure failure = attempt.gathering.failure();
      return fail(take(id), failure);
  }
}

void Coordinator::retry(const UniqueId& id) {
  Attempt attempt = std::move(running_.extract(id).mapped());
  abort(attempt);
  ShardRead home = std::move(attempt.reads.front());
  attempt.reads.clear();
  attempt.gathering.restart();
  attempt.gathered_bytes = 0;
  // Under the same id, a late abort would release a prepare of the new attempt.
  const UniqueId next = attempt.id = term_.next_id();
  running_.emplace(next, std::move(attempt));
  gather(next, std::move(home));
}

std::vector<ConditionTest> Coordinator::costly_tests_of(const Attempt& attempt) const {
  return costly_conditions(attempt.request.txn, attempt.plan, attempt.reads,
                           term_.journal.limits());
}

void Coordinator::test_conditions(Attempt& attempt) {
  std::vector<ConditionTest> tests = costly_tests_of(attempt);
  if (tests.empty()) return await_pass(attempt);
  auto done = [this, id = attempt.id](std::optional<TestedConditions> tested) {
    if (!tested) return fail(take(id), conditions_timed_out());
    running_.at(id).tested = *std::move(tested);
    await_pass(running_.at(id));
  };
  conditions_.test(std::move(tests), attempt.call.deadline, std::move(done));
}

// The pass precedes the lookup of leases, because the attempt takes effect at that lookup.
void Coordinator::await_pass(Attempt& attempt) {
  const bool covered = std::ranges::any_of(attempt.plan.shards, [this](const ShardPlan& shard) {
    return term_.pause.covers(shard.reads);
  });
  auto admitted = [this, id = attempt.id](std::optional<WritePause::Pass> pass) {
    if (!pass) return fail(take(id), holds_timed_out());
    Attempt& writer = running_.at(id);
    writer.pass = pass;
    if (!term_.pins.any()) return check_leases(id);
    term_.pins.preserve(writable_keys(writer.plan.shards[0].reads, writer.reads[0]),
                        [this, id] { check_leases(id); });
  };
  term_.pause.admit(covered, attempt.call.deadline, std::move(admitted));
}

void Coordinator::check_leases(const UniqueId& id) {
  Attempt& attempt = running_.at(id);
  std::vector<Revision> leases = leases_of(attempt);
  if (term_.shard() == 0 || leases.empty()) return read_old_rows(id);
  ask_for_leases(attempt, std::move(leases));
}

std::vector<Revision> Coordinator::leases_of(const Attempt& attempt) const {
  if (attempt.done) return {};
  return leases_named_by(attempt.plan, attempt.reads);
}

void Coordinator::ask_for_leases(Attempt& attempt, std::vector<Revision> leases) {
  auto answered = [this, id = attempt.id](ShardResponse response) {
    auto* const ended = std::get_if<EndedLeases>(&response);
    if (ended == nullptr) return fail(take(id), participant_failure(0, std::move(response)));
    running_.at(id).ended = std::move(*ended);
    read_old_rows(id);
  };
  term_.effects.send(0, EndedCall{std::move(leases)}, attempt.call.deadline, std::move(answered));
}

void Coordinator::read_old_rows(const UniqueId& id) {
  if (!term_.journal.change_log().reads_old_rows()) return decide(take(id));
  const Attempt& attempt = running_.at(id);
  term_.old_rows.read(writable_keys(attempt.plan.shards[0].reads, attempt.reads[0]),
                      [this, id](OldRows old) {
                        running_.at(id).old = std::move(old);
                        decide(take(id));
                      });
}

bool Coordinator::try_read_old_rows(Attempt& attempt) const {
  if (!term_.journal.change_log().reads_old_rows()) return true;
  OldRows old;
  if (!term_.old_rows.try_read(writable_keys(attempt.plan.shards[0].reads), old)) return false;
  attempt.old = std::move(old);
  return true;
}

bool Coordinator::replaces_too_much(const Attempt& attempt, const Evaluation& evaluation) const {
  const ChangeLog& log = term_.journal.change_log();
  if (!log.reads_old_rows()) return false;
  const std::vector<Part>& parts = evaluation.parts;
  for (std::size_t at = 1; at < parts.size(); ++at)
    if (log.old_size(parts[at], attempt.plan.shards[at].reads, attempt.reads[at]) >
        replaced_size_max)
      return true;
  return attempt.old.overflowed() && !parts[0].writes.empty();
}

void Coordinator::prepare_round(Attempt& attempt) {
  for (const Gathering::Request& asked : attempt.gathering.next_round()) {
    const ShardPlan& next = attempt.plan.shards[asked.index];
    auto prepared = [this, id = attempt.id, shard = next.shard,
                     index = asked.index](ShardResponse response) {
      if (const auto found = running_.find(id); found != running_.end()) {
        const Duration left = found->second.call.deadline - term_.host.now();
        gathered(id, index,
                 gathered_from(found->second.plan.shards[index], std::move(response), left));
      } else if (std::holds_alternative<ShardRead>(response)) {
        send_abort(shard, id);  // the first abort may have overtaken the prepare
      }
    };
    const ShardRequest request = PrepareCall{attempt.id, next.reads, attempt.plan.traits.grows,
                                             attempt.plan.tables, asked.no_wait_bytes};
    term_.effects.send(next.shard, encode_shard_request(request, attempt.plan.splits),
                       attempt.call.deadline, std::move(prepared));
  }
}

Coordinator::Attempt Coordinator::take(const UniqueId& id) {
  check(running_.contains(id));  // an attempt is decided once
  Attempt attempt = std::move(running_.extract(id).mapped());
  term_.holds.release(attempt.hold);  // its waiters run only after the caller has returned
  if (attempt.pass) term_.pause.release(*attempt.pass);
  return attempt;
}

void Coordinator::fail(Attempt attempt, const Failure& failure) {
  abort(attempt);
  term_.calls.respond(attempt.call, failure);
  if (attempt.done) attempt.done(false);
}

void Coordinator::decide(Attempt attempt) {
  // The keys may have been locked while a client's attempt waited.
  if (!attempt.done && attempt.claims.tasks.empty())
    if (auto locked = check_open(term_, attempt.request, attempt.plan.traits.writes))
      return fail(std::move(attempt), *locked);
  if (attempt.plan.traits.writes) attempt.reads[0].revision = term_.journal.next_revision();
  const cluster::BucketProperties& bucket = term_.host.properties();
  if (attempt.plan.traits.uses_leases) attempt.seen = term_.journal.last();
  if (std::vector<Revision> leases = leases_of(attempt); term_.shard() == 0 && !leases.empty()) {
    attempt.ended.ids = term_.leases.ended_among(std::move(leases));
    attempt.seen = term_.journal.last();
  }
  const Environment environment{term_.leases,
                                term_.locks,
                                bucket.value_max,
                                bucket.ttl_seconds,
                                attempt.request.wall,
                                std::move(attempt.ended),
                                term_.host.is_over_quota(),
                                limits_of(bucket),
                                &term_.layout,
                                attempt.request.txn.restores,
                                &attempt.tested};
  Evaluation evaluation;
  ShardResponse response;
  if (attempt.claims.tasks.empty()) {
    evaluation = attempt.done
                     ? evaluate_lease_keys(attempt.listed, attempt.plan, attempt.reads)
                     : evaluate(attempt.request.txn, attempt.plan, attempt.reads, environment);
    response = response_of(std::move(evaluation.outcome));
  } else {
    evaluation = without_effect(attempt.plan, attempt.reads);
    response = evaluate_claims(attempt.claims, {attempt.plan, attempt.reads, environment.ended},
                               evaluation.parts);
  }
  if (!evaluation.needs.empty()) return replan(std::move(attempt), evaluation.needs);
  if (const auto* const failure = std::get_if<Failure>(&response);
      failure != nullptr && attempt.done)
    return fail(std::move(attempt), *failure);
  if (evaluation.full_lease != 0 && !attempt.pruned)
    return prune_and_retry(std::move(attempt), evaluation.full_lease);
  if (replaces_too_much(attempt, evaluation)) return fail(std::move(attempt), too_much_replaced());

  if (evaluation.has_effect()) {
    const Ticket ticket = log_decision(attempt, evaluation);
    abort(attempt, attempt.reads.size());
    term_.calls.respond_written(attempt.call, ticket, response);
  } else {
    abort(attempt);
    term_.calls.respond_read(attempt.call, attempt.seen, response);
  }
  if (attempt.done)
    term_.journal.after_commit(term_.journal.last(),
                               [done = std::move(attempt.done)]() mutable { done(true); });
}

void Coordinator::replan(Attempt attempt, const Additions& needs) {
  abort(attempt);
  plan_additions(needs, term_.layout.with(attempt.plan.splits), attempt.plan);
  if (attempt.plan.shards[0].shard != term_.shard() || attempt.replans == replans_max)
    return term_.calls.respond(attempt.call, needs);
  ++attempt.replans;
  if (needs.owners.empty() && try_read_claims(attempt)) return decide(std::move(attempt));
  Attempt again{attempt.call, std::move(attempt.request), std::move(attempt.plan), attempt.pruned};
  again.replans = attempt.replans;
  term_.effects.defer([this, next = std::move(again)]() mutable { admit(std::move(next)); });
}

// An attempt without holds has not waited since its read, so its keys cannot have changed.
bool Coordinator::try_read_claims(Attempt& attempt) const {
  const ReadSet& reads = attempt.plan.shards[0].reads;
  if (attempt.hold != 0 || attempt.plan.shards.size() != 1 || !term_.holds.is_free(reads) ||
      term_.ownership.check(attempt.call, reads))
    return false;
  Result<SeenRows> seen = term_.reader.try_read({.claims = reads.claims});
  if (!seen) return false;
  std::optional<IndexRead>& known = attempt.reads[0].indexed;
  std::optional<IndexRead>& added = seen->read.indexed;
  if (!known || !added) return false;
  known->owners = std::move(added->owners);
  attempt.seen = std::max(attempt.seen, seen->ticket);
  return true;
}

Ticket Coordinator::log_decision(const Attempt& attempt, Evaluation& evaluation) {
  RowChanges changes;
  for (const Attachment& added : evaluation.attached)
    term_.leases.attach(added.lease, added.key, changes);
  for (const Attachment& removed : evaluation.detached)
    term_.leases.detach(removed.lease, removed.key, changes);
  std::vector<Part>& parts = evaluation.parts;
  if (parts.size() == 1)
    return term_.journal.write(std::move(parts[0]), attempt.old, std::move(changes));

  const Stamp prepared = std::ranges::max_element(attempt.reads, {}, &ShardRead::stamp)->stamp;
  const Stamp stamp = term_.journal.next_stamp(prepared);
  for (Part& part : parts) {
    part.stamp = stamp;
    part.home = term_.shard();
  }
  const UniqueId& id = attempt.id;
  DecisionRow decision{id};
  decision.parts.assign(std::make_move_iterator(parts.begin() + 1),
                        std::make_move_iterator(parts.end()));
  changes.push_back(put_row(row_key(RowKind::decision, to_bytes(id)), decision));
  const Ticket ticket = term_.journal.write(std::move(parts[0]), attempt.old, std::move(changes));
  delivery_.add(std::move(decision), ticket, attempt.pass.value_or(0));
  return ticket;
}

void Coordinator::prune_and_retry(Attempt attempt, Revision lease) {
  abort(attempt);
  Attempt again{attempt.call, std::move(attempt.request), std::move(attempt.plan), true};
  std::vector<Attachment> listed;
  for (const std::string& key : term_.leases.live(lease)->keys) listed.push_back({lease, key});
  auto done = [this, again = std::move(again)](bool pruned) mutable {
    if (pruned) return start(std::move(again));
    const Failure failure{FailureCode::no_leader,
                          "the lease's list of keys is full and could not be pruned; check that "
                          "every shard of the bucket has a leader"};
    term_.calls.respond(again.call, failure);
  };
  tidy_leases(std::move(listed), false, attempt.call.deadline, std::move(done));
}

void Coordinator::abort(const Attempt& attempt, std::size_t first) {
  for (std::size_t at = first; at < attempt.plan.shards.size(); ++at)
    if (attempt.gathering.was_asked(at)) send_abort(attempt.plan.shards[at].shard, attempt.id);
}

void Coordinator::send_abort(std::uint32_t shard, const UniqueId& id) {
  // A lost abort only delays the participant until its next inquiry.
  term_.effects.send(shard, ResolveCall{id}, term_.host.now() + abort_timeout,
                     [](const ShardResponse&) {});
}

Failure participant_failure(std::uint32_t shard, ShardResponse response) {
  Failure* const failure = std::get_if<Failure>(&response);
  if (failure != nullptr && !failure->indeterminate) return std::move(*failure);
  return {FailureCode::no_leader,
          "the leader of shard " + std::to_string(shard) + " did not respond; nothing was applied"};
}

Failure shard_timed_out(std::uint32_t shard) {
  return {FailureCode::no_leader, "the timeout expired before shard " + std::to_string(shard) +
                                      " had responded; nothing was applied. Raise the timeout, or "
                                      "check that the shard has a leader"};
}

Gathering::Response gathered_from(const ShardPlan& shard, ShardResponse response, Duration left) {
  auto* const read = std::get_if<ShardRead>(&response);
  if (read != nullptr && read->keys.size() == shard.reads.keys.size()) return std::move(*read);
  if (std::holds_alternative<Verdict>(response)) return Gathering::Refusal();
  const auto* const given = std::get_if<Failure>(&response);
  // The request has reached a leader, which may merely be slow.
  if (given != nullptr && given->indeterminate && left < timeout_slack)
    return Failure{FailureCode::timeout, shard_timed_out(shard.shard).detail};
  return participant_failure(shard.shard, std::move(response));
}

}  // namespace ouro::strong
