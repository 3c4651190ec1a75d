#include "strong/leader/intake.hpp"

#include "strong/leader/split_batches.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <cstddef>

namespace ouro::strong {
namespace {

/// The parent sends these rows too, but later. A forced recovery can activate a child in between,
/// and its keys must still expire.
void append_expiry_rows(RowChanges& changes) {
  const std::size_t count = changes.size();
  for (std::size_t at = 0; at < count; ++at) {
    const RowChange& change = changes[at];
    if (!change.value || static_cast<RowKind>(change.key.front()) != RowKind::key) continue;
    const std::optional<KeyRow> row = from_bytes<KeyRow>(*change.value);
    if (row && row->expires != 0)
      changes.push_back({row_key(RowKind::expiry, row->expires, change.key), SharedBytes()});
  }
  // The parent's own changes of these rows take precedence.
  std::ranges::rotate(changes, changes.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace

void Intake::start(const std::optional<SplitRow>& stored) {
  if (stored)
    row_ = *stored;
  else if (term_.shard() >= term_.layout.first_shards)
    row_ = {SplitPhase::incoming, term_.ownership.depth()};
}

void Intake::receive(CallHandle call, IntakeCall request) {
  // Both must have seen the same forced recoveries, and the parent's revisions must fit the era.
  const TermFacts& facts = term_.host.facts();
  if (request.batch.era > facts.era || request.batch.era < facts.recovered_era)
    return term_.calls.respond(call, shard_splitting());
  if (!is_incoming() || request.kind == IntakeCall::Kind::probe)
    return term_.calls.respond_read(call, term_.journal.last(), IntakeResult{!is_incoming()});
  if (auto failure = check_batch(request)) return term_.calls.respond(call, *failure);
  row_.batch = request.batch;
  if (request.copy == row_.copy) return store(call, std::move(request));
  if (request.continues) {
    lost_rows_ = request.kind != IntakeCall::Kind::copy;
    return term_.calls.respond_read(call, term_.journal.last(), IntakeResult{.unknown_copy = true});
  }
  discarding_ = true;
  discard(call, std::move(request), "");
}

std::optional<Failure> Intake::check_batch(const IntakeCall& request) const {
  const auto stays = [](const RowChange& row) {
    return split_rule_of(row.key) == SplitRule::stays;
  };
  if (std::ranges::any_of(request.changes, stays))
    return Failure{FailureCode::invalid_argument, "the batch has a row that no split moves"};
  if (discarding_ || request.batch <= row_.batch) return shard_splitting();
  if (request.kind == IntakeCall::Kind::copy) return term_.journal.check_writable(true);
  return std::nullopt;
}

void Intake::discard(CallHandle call, IntakeCall request, std::string from) {
  auto found = [this, call, waiting = std::move(request)](Result<RowBatch> batch) mutable {
    discarding_ = batch && batch->resume;
    if (!batch) return term_.calls.respond(call, storage_failure(batch.error()));
    save(std::move(batch->changes));
    if (batch->resume) return discard(call, std::move(waiting), std::move(*batch->resume));
    store(call, std::move(waiting));
  };
  term_.journal.after_apply([this, start = std::move(from), done = std::move(found)]() mutable {
    term_.effects.offload([start](const Rows& rows) { return read_received_rows(rows, start); },
                          std::move(done));
  });
}

void Intake::store(CallHandle call, IntakeCall request) {
  row_.copy = request.copy;
  if (request.kind == IntakeCall::Kind::last) row_.phase = SplitPhase::idle;
  term_.journal.inherit(request.state);
  append_expiry_rows(request.changes);
  term_.calls.respond_written(call, save(std::move(request.changes)), IntakeResult{!is_incoming()});
}

void Intake::tick() {
  if (!is_incoming() || discarding_) return;
  const cluster::ShardPlacement& placement = term_.host.bucket().shards.at(term_.shard());
  if (placement.incoming) return;
  // The parent no longer has the rows. Only a forced recovery of the bucket accepts their loss.
  lost_rows_ = term_.host.facts().recovered_era < placement.group;
  if (lost_rows_) return;
  row_.phase = SplitPhase::idle;
  row_.unverified = true;
  save({});
}

Ticket Intake::save(RowChanges changes) {
  changes.push_back(put_row(row_key(RowKind::split), row_));
  const Ticket ticket = term_.journal.write(std::move(changes));
  if (!is_incoming()) term_.journal.after_apply([this] { activated_(); });
  return ticket;
}

}  // namespace ouro::strong
