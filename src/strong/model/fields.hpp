// The members of every encoded type, in the order of their bytes. Rows and receipts are on disk, so
// a new member is encoded only if it differs from its default, which needs a new feature level.
#pragma once

#include "strong/model/cursors.hpp"
#include "strong/model/index/index_fields.hpp"
#include "strong/model/messages.hpp"

namespace ouro::strong {

constexpr unsigned stamped_format = 3;

constexpr bool is_known(FailureCode code) {
  return (code >= FailureCode::invalid_argument && code <= FailureCode::storage) ||
         code == FailureCode::expiry_unconfirmed || code == FailureCode::no_table ||
         code == FailureCode::not_a_document || code == FailureCode::quota_exceeded ||
         code == FailureCode::invalid_item || code == FailureCode::restoring ||
         (code >= FailureCode::unique_violation && code <= FailureCode::bad_query);
}
constexpr bool is_known(Compare::Target target) { return target <= Compare::Target::where; }
constexpr bool is_known(Compare::Op op) { return op <= Compare::Op::greater_equal; }
constexpr bool is_known(Operation::Kind kind) { return kind <= Operation::Kind::update; }
constexpr bool is_known(Operation::Returns returns) {
  return returns <= Operation::Returns::updated_new;
}
constexpr bool is_known(RangeDetail detail) { return detail <= RangeDetail::existence; }
constexpr bool is_known(PageStep step) { return step <= PageStep::fetch; }
constexpr bool is_known(LeaseCall::Action action) { return action <= LeaseCall::Action::revoke; }

/// An enumerator whose bit 6 says that optional members follow the others. The encoder sets it if
/// `present`. Returns whether it is set.
template <class Enum>
bool flagged_enumerator(auto& io, Enum& value, bool present) {
  constexpr unsigned flag = 0x40;
  auto number = static_cast<std::uint8_t>(static_cast<unsigned>(value) | (present ? flag : 0));
  io(number);
  if (io.decoding) value = static_cast<Enum>(number & ~flag);
  io.require(is_known(value));
  return (number & flag) != 0;
}

/// Whether the members that depend on `stamp` follow it.
bool stamp_field(auto& io, Stamp& stamp) {
  io.added_in(stamped_format, stamp);
  return stamp != 0;
}

/// A stamp as its distance below `clock`, modulo 2^64.
void stamp_below(auto& io, Stamp clock, Stamp& stamp) {
  Stamp distance = clock - stamp;
  io(distance);
  if (io.decoding) stamp = clock - distance;
}

// What clients send and receive.

void fields(auto& io, Failure& v) {
  const bool flagged = flagged_enumerator(io, v.code, v.moved != 0);
  io(v.detail, v.indeterminate, v.etag);
  if (flagged) io(v.moved);
  if (v.code == FailureCode::invalid_item) io(v.operation);
}
void fields(auto& io, Splits& v) {
  for (std::uint64_t& word : v.bits) io(word);
}
void fields(auto& io, Caller& v) { io(v.user, v.administrator); }
void fields(auto& io, Fence& v) { io(v.lock, v.token); }
void fields(auto& io, EtagList& v) { io(v.any, v.etags); }
void fields(auto& io, TxnRange& v) { io(v.prefix, v.start, v.end); }
void fields(auto& io, Compare& v) {
  io(v.key);
  const bool flagged = flagged_enumerator(io, v.target, !v.field.empty());
  io(v.op, v.etag, v.value, v.exists, v.number);
  io.added(v.range);
  if (flagged) io(v.field);
  if (v.target == Compare::Target::where) io(v.ignore_case);
}
void fields(auto& io, Operation& v) {
  const bool flagged = flagged_enumerator(
      io, v.kind, !v.field.empty() || v.renew || v.returns != Operation::Returns::nothing);
  io(v.key, v.value, v.content_type, v.meta, v.ttl_seconds, v.lease, v.by);
  io.added(v.range, v.keys_only, v.keep_ttl);
  if (!flagged) return;
  if (v.kind == Operation::Kind::add || v.kind == Operation::Kind::patch)
    io(v.field, v.renew);
  else
    io(v.field, v.renew, v.returns);
}
void fields(auto& io, Txn& v) {
  io(v.fence, v.if_match, v.if_none_match, v.compare, v.then, v.otherwise, v.idempotency_key,
     v.caller);
}
void fields(auto& io, Value& v) {
  io(v.etag, v.bytes, v.content_type, v.meta, v.modified, v.ttl_ms, v.lease);
}
void fields(auto& io, RangeResult& v) { io(v.count, v.etag, v.items, v.keys_only); }
void fields(auto& io, OperationResult& v) {
  const bool flagged = flagged_enumerator(io, v.kind, v.size_before != 0 || v.size_after != 0);
  io(v.existed, v.value);
  io.added(v.range);
  if (flagged) io(v.size_before, v.size_after);
}
void fields(auto& io, TxnResult& v) {
  io(v.succeeded, v.compared, v.results);
  if (v.results.size() != 1) return;
  std::uint64_t& partial_size = v.results.front().value.partial_size;
  if (io.trailing(partial_size != 0)) io(partial_size);
}
void fields(auto& io, Lease& v) { io(v.id, v.ttl_seconds, v.remaining_ms, v.user, v.locks); }
void fields(auto& io, LockGrant& v) { io(v.lease, v.token, v.position); }
void fields(auto& io, HeldLock& v) { io(v.name, v.lease, v.token, v.waiters, v.user); }
void fields(auto& io, HeldLocks& v) { io(v.locks, v.more); }
void fields(auto& io, Listed& v) { io(v.key, v.value, v.size); }
void fields(auto& io, Cursor& v) {
  io(v.version, v.first_era, v.scope, v.next, v.pins, v.positions);
  io.added_in(stamped_format, v.copying, v.pinned_at, v.from, v.resolved);
  if (io.trailing(!v.splits.empty())) io(v.splits);
}

// Rows.

void fields(auto& io, UniqueId& v) { io(v.shard, v.era, v.term, v.serial); }
void fields(auto& io, LogPolicy& v) { io(v.history_seconds, v.history_mib, v.old_values); }
void fields(auto& io, TrimPoints& v) { io(v.events, v.values, v.streams); }
void fields(auto& io, LogState& v) {
  if (!stamp_field(io, v.clock)) return;
  stamp_below(io, v.clock, v.position_clock);
  io(v.horizon, v.born, v.last_marker, v.reset_position, v.epoch, v.policy, v.trimmed,
     v.event_bytes, v.image_bytes, v.stream_records, v.history_lost, v.stream_lost);
}
void fields(auto& io, StateRow& v) {
  io(v.version, v.revision, v.time, v.position, v.recovered_era, v.purging);
  TimeAnchor& anchor = v.anchor;
  io.added(anchor.downtime, anchor.wall_origin, anchor.boot, anchor.boot_origin, anchor.unsettled,
           v.watched, v.value_bytes);
  io(v.log);
}
void fields(auto& io, KeyRow& v) {
  io(v.etag, v.modified, v.expires, v.lease, v.content_type, v.meta, v.value);
}
void fields(auto& io, ReceiptRow& v) { io(v.fingerprint, v.outcome); }
void fields(auto& io, NamedKey& v) { io(v.key, v.exclusive, bit_flags(v.with_value, v.owner)); }
void fields(auto& io, NamedRange& v) { io(v.range, v.exclusive, v.detail); }
void fields(auto& io, ReadSet& v) {
  io(v.keys, v.receipt);
  io.added(v.ranges);
}
void fields(auto& io, HoldRow& v) {
  io(v.attempt, v.revision, v.reads);
  io.added_in(stamped_format, v.stamp);
  if (io.trailing(!v.reads.claims.empty())) io(v.reads.claims);
}
void fields(auto& io, KeyWrite& v) { io(v.key, v.row, v.ttl_ms, v.previous_expires); }
void fields(auto& io, Part& v) {
  constexpr std::uint32_t has_rows = 1U << 16;  // added to the shard
  std::uint32_t shard = v.shard | (v.rows.empty() ? 0 : has_rows);
  io(shard, v.revision, v.writes, v.receipt_id, v.receipt);
  if (io.decoding) v.shard = shard & ~has_rows;
  if ((shard & has_rows) != 0) io(v.rows);
  if (!stamp_field(io, v.stamp)) return;
  io(v.home);
  for (KeyWrite& write : v.writes) io(write.cause, write.existed);
}
void fields(auto& io, DecisionRow& v) { io(v.attempt, v.parts); }
void fields(auto& io, LeaseRow& v) { io(v.ttl_seconds, v.expires, v.user, v.ended); }
void fields(auto& io, PlaceRow& v) { io(v.lock, v.lease); }
void fields(auto& io, EventValue& v) {
  io(v.content_type, v.bytes);
  io.added_in(stamped_format, v.meta);
}
void fields(auto& io, OldValue& v) { io(v.etag, v.expires, v.value); }
void fields(auto& io, ValueRow& v) { io(v.time, v.values); }
void fields(auto& io, KeyEvent& v) {
  io(v.key, v.etag);
  io.added(v.value);
  io.added_in(stamped_format, v.cause, v.existed, v.leased, v.expires, v.old);
}
void fields(auto& io, EventImages& v) { io(v.new_size, v.old_size, v.old_expires, v.stream); }
void fields(auto& io, EventRow& v) {
  io(v.time, v.events);
  if (!stamp_field(io, v.clock)) return;
  for (Stamp* const stamp : {&v.previous_clock, &v.resolved, &v.stamp})
    stamp_below(io, v.clock, *stamp);
  io(v.home, v.images);
  io.require(v.images.size() == v.events.size());
}
void fields(auto& io, LoggedStream& v) { io(v.id, v.old_images, v.new_images); }
void fields(auto& io, StreamSpan& v) { io(v.depth, v.first, v.opened, v.end, v.retained); }
void fields(auto& io, StreamRow& v) {
  io(v.stream, v.table, v.spans);
  io.require(!v.spans.empty());
}
void fields(auto& io, LoggedTable& v) {
  io(v.name, v.ttl_index, v.deleting);
  io.added_in(stamped_format, v.stream);
}
void fields(auto& io, TablesRow& v) { io(v.epoch, map_of(v.by_id, input_limited)); }

// Messages.

void fields(auto& io, KeyRange& v) { io(v.start, v.end); }
void fields(auto& io, FeedPosition& v) {
  io(v.recovered_era, v.count);
  io.added_in(stamped_format, v.clock);
}
void fields(auto& io, TxnCall& v) {
  io(v.txn, v.wall);
  ByteSlice& slice = v.txn.slice;
  const bool restores = v.txn.restores || v.under_lock;
  if (io.trailing(!slice.is_whole() || !v.additions.empty() || restores))
    io(slice.offset, slice.size, slice.from_end);
  if (io.trailing(!v.additions.empty() || restores)) io(v.additions);
  if (io.trailing(restores)) io(v.txn.restores);
  if (io.trailing(v.under_lock)) io(v.under_lock);
}
void fields(auto& io, PrepareCall& v) {
  io(v.attempt, v.reads, v.grows);
  if (io.trailing(!v.reads.claims.empty() || v.no_wait_bytes != 0)) io(v.reads.claims);
  if (io.trailing(v.no_wait_bytes != 0)) io(v.no_wait_bytes);
}
void fields(auto& io, ResolveCall& v) { io(v.attempt, v.part); }
void fields(auto& io, InquireCall& v) { io(v.attempt, v.shard, v.revision); }
void fields(auto& io, HoldCall& v) {
  io(v.reads, v.range, v.lifetime_ms);
  io.added(v.watched);
  if (io.trailing(v.no_wait_bytes != 0)) io(v.no_wait_bytes);
}
void fields(auto& io, ReleaseCall& v) {
  io(v.hold);
  io.added(v.ended);
}
void fields(auto& io, CutCall& v) {
  io(v.range, v.shards);
  io.added(v.watched);
  if (io.trailing(v.logged || v.ignores_locks)) io(v.logged);
  if (io.trailing(v.ignores_locks)) io(v.ignores_locks);
}
void fields(auto& io, PageCall& v) {
  io(v.range, v.items_max, v.bytes_max, v.values, v.pin);
  const bool stepped =
      v.step != PageStep::whole || v.brief || !v.attributes.empty() || v.ignores_locks;
  if (io.trailing(v.reverse || v.index || stepped)) io(v.reverse);
  if (io.trailing(v.index || stepped)) io(v.index);
  if (io.trailing(stepped)) io(v.step, v.brief, at_most(v.keys, listing_items_max), v.attributes);
  if (io.trailing(v.ignores_locks)) io(v.ignores_locks);
  io.require(v.pin || (!v.brief && v.step != PageStep::fetch));
}
void fields(auto& io, Reserve& v) {
  io(at_most(v.candidates, listing_items_max), v.count, at_most(v.released, listing_items_max));
}
void fields(auto& io, Reserved& v) { io(v.places); }
void fields(auto& io, PollCall& v) {
  io(v.after, v.prefix, v.wait_ms);
  io.added(v.values);
  io.added_in(stamped_format, v.old, v.resolve, v.since);
}
void fields(auto&, HistoryCall&) {}
void fields(auto& io, ShardHistory& v) {
  io(v.first, v.last, v.oldest, v.bytes, v.is_short, v.clock_lead);
}
void fields(auto& io, StreamPosition& v) { io(v.position, v.index); }
void fields(auto& io, StreamCall& v) {
  io(v.stream, v.depth, v.from, at_most(v.limit, stream_records_max), v.settled);
}
void fields(auto& io, StreamRecord& v) {
  io(v.at, v.key, v.existed, v.deleted, v.old_value, v.new_value, v.stamp, v.cause);
}
void fields(auto& io, StreamPage& v) {
  io(v.epoch, v.spans, v.oldest, v.latest, v.records, v.next);
}
void fields(auto& io, GrantCall& v) { io(v.ttl_seconds, v.caller); }
void fields(auto& io, LeaseCall& v) { io(v.action, v.lease, v.caller); }
void fields(auto& io, AcquireCall& v) { io(v.lock, v.lease, v.queue, v.caller); }
void fields(auto& io, AwaitCall& v) { io(v.lease, v.token, v.wait_ms); }
void fields(auto& io, UnlockCall& v) { io(v.fence, v.caller); }
void fields(auto& io, LocksCall& v) { io(v.start, v.limit); }
void fields(auto& io, EndedCall& v) { io(v.leases, v.range); }
void fields(auto& io, UnpinCall& v) { io(v.pin); }
void fields(auto& io, EndedLeases& v) { io(v.ids, v.before); }
void fields(auto& io, RangedKey& v) { io(v.key, v.state); }
void fields(auto& io, KeyState& v) { io(v.row, v.size); }
void fields(auto& io, ShardRead& v) {
  io(v.revision, v.time, v.keys, v.receipt);
  io.added(v.ranged);
  io.added_in(stamped_format, v.stamp);
  if (io.trailing(v.indexed.has_value())) io(v.indexed);
}
void fields(auto& io, Verdict& v) { io(v.aborted); }
void fields(auto& io, Held& v) { io(v.hold, v.position, v.read); }
void fields(auto& io, Cut& v) { io(v.pins, v.positions); }
void fields(auto& io, PageOutline& v) { io(v.withheld, v.snapshot); }
void fields(auto& io, Page& v) {
  io(v.items, v.more);
  if (io.trailing(v.index || v.outline)) io(v.index);
  if (io.trailing(v.outline.has_value())) io(v.outline);
}
void fields(auto& io, EventGroup& v) {
  io(v.count, v.events);
  io.added_in(stamped_format, v.stamp, v.home, v.clock, v.previous_clock);
}
void fields(auto& io, Events& v) {
  io(v.groups, v.position);
  io.added_in(stamped_format, v.resolved, v.unborn, v.past_markers);
}
void fields(auto& io, TablesCall& v) { io(v.only); }
void fields(auto& io, TableProgress& v) { io(v.ready, v.contents.keys, v.contents.bytes); }
void fields(auto& io, TableSurvey& v) { io(v.epoch, v.measured, map_of(v.by_id, input_limited)); }
void fields(auto& io, InventoryCall& v) { io(v.fence_birth, v.position); }
void fields(auto& io, Inventory& v) { io(v.leases, v.examples, v.requests, v.next); }
void fields(auto&, Acknowledged&) {}

}  // namespace ouro::strong
