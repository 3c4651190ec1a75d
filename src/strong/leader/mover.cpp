#include "strong/leader/mover.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration intake_timeout = std::chrono::seconds(4);
constexpr Duration split_retry_pause = std::chrono::milliseconds(200);
constexpr Duration split_read_error_pause = std::chrono::seconds(1);
/// Holds on moving rows must end within this time, or within so many round trips if that is longer.
constexpr Duration gate_time_min = std::chrono::milliseconds(300);
constexpr int gate_round_trips = 5;
/// That time doubles whenever it was too short. A request with the default timeout outlasts this
/// one.
constexpr Duration gate_time_max = std::chrono::seconds(4);
constexpr Duration split_stall_time = std::chrono::minutes(1);
/// After a gate that timed out, it stays open so many times as long.
constexpr int gate_backoff = 10;
/// A copy is abandoned, and started again, once so much is queued without a response of the child.
constexpr std::size_t unsent_queue_bytes_max = std::size_t{256} << 20;

}  // namespace

void Mover::start(const std::optional<SplitRow>& stored, bool recovered) {
  row_ = stored.value_or(SplitRow{.depth = term_.ownership.depth()});
  const bool has_grown = stored || has_next_child();
  if (has_grown && (recovered || row_.unverified)) recover();
  term_.ownership.set_depth(row_.depth);
  term_.ownership.publish();
  configure();
}

// This shard and its child may each have lost any suffix of their logs.
void Mover::recover() {
  const unsigned reported = term_.host.bucket().depth(term_.shard());
  const bool is_handed_over = reported > row_.depth || (reported == row_.depth && is_cut_over());
  row_.depth = std::max(row_.depth, reported);
  term_.ownership.set_depth(row_.depth);
  row_.unverified = has_next_child();
  enter(is_handed_over ? SplitPhase::cleanup : row_.phase);
  save();
}

void Mover::configure() {
  Ownership& ownership = term_.ownership;
  ownership.set_phase(row_.phase);
  ownership.set_gate(row_.unverified ? Ownership::Gate::closed : Ownership::Gate::open);
  if (row_.phase != SplitPhase::copy) return term_.journal.set_amender({});
  term_.journal.set_amender([this, moving = ownership.filter_of(child())](RowChanges& changes) {
    queued_bytes_ += append_queue_rows(changes, moving, term_.next_id());
  });
}

// The phase's scan starts from the first row.
void Mover::enter(SplitPhase phase) {
  row_.phase = phase;
  row_.resume.emplace();
  row_.copy = term_.next_id();
  queue_ = {};
  queued_bytes_ = 0;
  throttle_until_ = Instant::min();
  last_gate_time_ = without_progress_ = {};
  configure();
}

Ticket Mover::save(RowChanges changes) {
  changes.push_back(put_row(row_key(RowKind::split), row_));
  return term_.journal.write(std::move(changes));
}

void Mover::tick() {
  const Instant previous = std::exchange(ticked_, term_.host.now());
  if (stage_ != SplitStage::none && stage_ != SplitStage::other_copy)
    without_progress_ += ticked_ - previous;
  update_gate();
  if (!paused_until_ || term_.host.now() < *paused_until_) return;
  const cluster::StrongBucket& bucket = term_.host.bucket();
  if (bucket.phase != cluster::StrongPhase::active) return;
  const bool has_work = row_.phase != SplitPhase::idle || row_.unverified || has_next_child();
  // Doublings that the metadata has lost are repeated, and reported, one by one.
  if (bucket.should_split(term_.shard()) && (!has_work || is_ahead_of_metadata()))
    term_.host.report_split(cluster::depth_for(bucket.count()));
  if (has_work) proceed();
}

SplitStage Mover::stage() const {
  if (read_failed_) return SplitStage::read_error;
  if (is_ahead_of_metadata()) return SplitStage::unplaced_child;
  const cluster::StrongBucket& bucket = term_.host.bucket();
  if (bucket.shards.at(term_.shard()).incoming) return SplitStage::active_child;
  const bool is_unreported = !is_cut_over() && bucket.depth(term_.shard()) < row_.depth;
  return is_unreported ? SplitStage::cleanup : stage_;
}

bool Mover::is_stalled() const {
  return without_progress_ >= split_stall_time && !read_failed_ && !is_ahead_of_metadata();
}

void Mover::proceed() {
  paused_until_.reset();
  term_.journal.after_apply([this] { step(); });
}

void Mover::pause(Duration time) {
  paused_until_ = term_.host.now() + time;
  term_.host.release_copy_slot();
}

void Mover::step() {
  if (row_.unverified) return verify();
  if (row_.phase == SplitPhase::idle) return begin_copy();
  if (row_.phase == SplitPhase::cleanup) return clean_up();
  if (!is_cut_over() && queued_bytes_ > unsent_queue_bytes_max) {
    enter(SplitPhase::cleanup);
    save();
    return pause(split_retry_pause);
  }
  if (row_.resume) return copy_rows();
  copy_queue();
}

bool Mover::acquire_slot() {
  if (term_.host.acquire_copy_slot()) return true;
  stage_ = SplitStage::other_copy;
  pause({});
  return false;
}

void Mover::verify() {
  send(IntakeCall::Kind::probe, {}, [this](bool active) {
    row_.unverified = false;
    if (active) return cut_over(SplitPhase::cleanup);
    configure();
    save();
    proceed();
  });
}

void Mover::begin_copy() {
  if (!has_next_child()) {
    stage_ = SplitStage::none;
    return pause({});
  }
  if (!acquire_slot()) return;
  // Nothing is queued for a child that has no leader yet.
  stage_ = SplitStage::child;
  send(IntakeCall::Kind::probe, {}, [this](bool active) {
    if (active) return cut_over(SplitPhase::cleanup);
    enter(SplitPhase::copy);
    save();
    proceed();
  });
}

// It follows the cutover only after a forced recovery. Clients then wait for it, so it is not
// paced.
void Mover::copy_rows() {
  if (!is_cut_over() && !acquire_slot()) return;
  auto read = [from = row_.resume.value_or(""), moving = term_.ownership.filter_of(child())](
                  const Rows& rows) { return read_rows_to_copy(rows, from, moving); };
  term_.effects.offload(std::move(read), [this](Result<RowBatch> batch) {
    read_failed_ = !batch;
    if (!batch) return pause(split_read_error_pause);
    const auto kind = is_cut_over() ? IntakeCall::Kind::rest : IntakeCall::Kind::copy;
    send(kind, std::move(batch->changes),
         [this, resume = batch->resume, bytes = batch->bytes](bool active) {
           row_.resume = active ? std::nullopt : resume;
           without_progress_ = {};
           save();
           if (is_cut_over()) return proceed();
           term_.effects.pace(bytes, [this] { proceed(); });
         });
  });
}

void Mover::copy_queue() {
  auto read = [from = queue_](const Rows& rows) { return read_queue(rows, from); };
  term_.effects.offload(std::move(read), [this](Result<QueueBatch> batch) {
    read_failed_ = !batch;
    if (!batch) return pause(split_read_error_pause);
    auto kind = IntakeCall::Kind::copy;
    if (is_cut_over()) kind = batch->more ? IntakeCall::Kind::rest : IntakeCall::Kind::last;
    RowChanges changes = std::move(batch->changes);
    send(kind, std::move(changes), [this, sent = std::move(*batch)](bool active) mutable {
      queue_ = sent.next;
      // Between two gates, it only keeps up with the writers.
      if (last_gate_time_ == Duration()) without_progress_ = {};
      if (active && is_cut_over()) enter(SplitPhase::cleanup);
      save(std::move(sent.finished));
      if (row_.phase != SplitPhase::copy) return proceed();
      // The throttle lapses by itself, so that a child that stops responding blocks no writer.
      throttle_until_ = sent.more ? term_.host.now() + gate_time() : Instant::min();
      if (!sent.more) return close_gate();
      update_gate();
      proceed();
    });
  });
}

void Mover::close_gate() {
  stage_ = SplitStage::transactions;
  if (term_.host.now() < next_gate_) return pause(split_retry_pause);
  // A hold that has outlasted a gate may wait for a shard that is down. Another would only stop
  // clients.
  const std::vector<HoldId> holds = moving_holds();
  if (!holds.empty() && holds.front() <= outlasted_gate_) return pause(split_retry_pause);
  last_gate_time_ = std::max(gate_time(), std::min(2 * last_gate_time_, gate_time_max));
  gate_until_ = term_.host.now() + last_gate_time_;
  term_.ownership.set_gate(Ownership::Gate::closed);
  // The queue of a hot key would outlast any gate. Its waiters have applied nothing.
  for (const HoldId hold : holds) term_.holds.refuse(hold);
  update_gate();
}

void Mover::update_gate() {
  if (row_.phase != SplitPhase::copy || row_.unverified) return;
  Ownership& ownership = term_.ownership;
  const Instant now = term_.host.now();
  if (!gate_until_) {
    const bool throttles = now < throttle_until_ && queued_bytes_ > split_batch_bytes / 2;
    return ownership.set_gate(throttles ? Ownership::Gate::throttled : Ownership::Gate::open);
  }
  const auto moves = [&ownership](const Claims& claims) { return ownership.moves(claims); };
  const bool drained = !term_.holds.table().any_of(moves);
  if (!drained && now < *gate_until_) return;
  gate_until_.reset();
  if (drained) return cut_over(SplitPhase::cutover);
  ownership.set_gate(Ownership::Gate::open);
  for (const HoldId hold : moving_holds()) outlasted_gate_ = hold;
  next_gate_ = now + gate_backoff * last_gate_time_;
  pause(split_retry_pause);
}

void Mover::cut_over(SplitPhase next) {
  term_.host.release_copy_slot();
  term_.ownership.set_depth(++row_.depth);
  row_.phase = next;
  without_progress_ = {};
  if (next == SplitPhase::cleanup) row_.resume.emplace();
  configure();
  const Ticket ticket = save(term_.journal.next_marker(term_.ownership.last_child(), row_.depth));
  term_.journal.after_commit(ticket, [this] { term_.ownership.publish(); });
  proceed();
}

void Mover::clean_up() {
  stage_ = SplitStage::cleanup;
  if (!row_.resume) {
    enter(SplitPhase::idle);
    save();
    return proceed();
  }
  if (term_.pins.any_before(row_.depth)) {
    without_progress_ = {};  // a backup still reads the moved rows, which is no stall
    return pause(split_retry_pause);
  }
  // A prepare that a forced recovery has brought back may still write moved rows.
  const OwnerFilter owned = term_.ownership.filter();
  const auto holds_moved_row = [&owned](const Claims& claims) {
    return !std::ranges::all_of(claims.rows,
                                [&](const auto& row) { return owned.owns_row(row.key); });
  };
  if (term_.journal.check_writable(false) || term_.holds.table().any_of(holds_moved_row))
    return pause(split_retry_pause);
  auto read = [from = *row_.resume, owned](const Rows& rows) {
    return read_moved_rows(rows, from, owned);
  };
  auto remove = [this](Result<RowBatch> batch) {
    read_failed_ = !batch;
    if (!batch) return pause(split_read_error_pause);
    row_.resume = std::move(batch->resume);
    without_progress_ = {};
    save(std::move(batch->changes));
    term_.effects.pace(batch->bytes, [this] { proceed(); });
  };
  term_.journal.after_apply([this, read, remove] { term_.effects.offload(read, remove); });
}

void Mover::send(IntakeCall::Kind kind, RowChanges changes,
                 std::move_only_function<void(bool)> done) {
  const Instant sent = term_.host.now();
  const ShardRequest request = IntakeCall{kind,
                                          row_.copy,
                                          term_.next_id(),
                                          term_.journal.current_state(),
                                          std::move(changes),
                                          !row_.resume || !row_.resume->empty()};
  auto responded = [this, sent, next = std::move(done)](const ShardResponse& response) mutable {
    const auto* const result = std::get_if<IntakeResult>(&response);
    stage_ = result != nullptr ? SplitStage::copy : SplitStage::child;
    if (result == nullptr) return pause(term_.ownership.gated() ? Duration() : split_retry_pause);
    if (result->unknown_copy) {
      // After the cutover the lost child may have taken writes, so an operator must decide.
      stage_ = SplitStage::child;
      if (!is_cut_over()) {
        enter(SplitPhase::copy);
        save();
      }
      return pause(split_retry_pause);
    }
    round_trip_ = std::min(round_trip_, term_.host.now() - sent);
    queued_bytes_ = 0;
    next(result->active);
  };
  term_.effects.send(child(), request, sent + intake_timeout, std::move(responded));
}

bool Mover::has_next_child() const {
  return term_.ownership.next_child() < term_.host.bucket().count();
}

bool Mover::is_ahead_of_metadata() const {
  const bool needs_next_child = row_.phase == SplitPhase::copy || row_.unverified;
  return row_.depth + (needs_next_child ? 1 : 0) > cluster::depth_for(term_.host.bucket().count());
}

std::uint32_t Mover::child() const {
  return is_cut_over() ? term_.ownership.last_child() : term_.ownership.next_child();
}

std::vector<HoldId> Mover::moving_holds() const {
  return term_.holds.table().matching(
      [this](const Claims& claims) { return term_.ownership.moves(claims); });
}

Duration Mover::gate_time() const {
  return std::max(gate_time_min, gate_round_trips * round_trip_);
}

}  // namespace ouro::strong
