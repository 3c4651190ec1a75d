// The state machine of a shard's leader: loads its state, admits requests and dispatches them.
#include "cluster/state/view.hpp"
#include "strong/factory.hpp"
#include "strong/leader/coordinator.hpp"
#include "strong/leader/cut/cut_coordinator.hpp"
#include "strong/leader/cut/cut_server.hpp"
#include "strong/leader/delivery.hpp"
#include "strong/leader/index/claim_search.hpp"
#include "strong/leader/index/indexer.hpp"
#include "strong/leader/intake.hpp"
#include "strong/leader/inventory_server.hpp"
#include "strong/leader/lease_server.hpp"
#include "strong/leader/log/event_server.hpp"
#include "strong/leader/log/log_trimmer.hpp"
#include "strong/leader/log/stream_server.hpp"
#include "strong/leader/mover.hpp"
#include "strong/leader/page_server.hpp"
#include "strong/leader/participant.hpp"
#include "strong/leader/read_coordinator.hpp"
#include "strong/leader/read_server.hpp"
#include "strong/leader/stored_state.hpp"
#include "strong/leader/sweeper.hpp"
#include "strong/leader/table_server.hpp"
#include "strong/leader/term_context.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/claims.hpp"
#include "strong/model/index/reservations.hpp"
#include "strong/model/key_head.hpp"
#include "strong/model/plan.hpp"
#include "strong/model/row_owner.hpp"

#include <functional>
#include <tuple>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// How often an idle leader logs its time. A successor adds what it has seen pass since, so the
/// logged time counts only after a crash of the replicas.
constexpr ShardTime stamp_interval_min_ms = 1000;
constexpr ShardTime stamp_interval_max_ms = 60'000;
constexpr Duration load_retry_interval = std::chrono::seconds(1);
/// After so many other rows of the expiry index, a cut assumes that an overdue key follows.
constexpr std::size_t overdue_search_rows_max = std::size_t{1} << 18;

template <class... Kinds>
bool is_any_of(const ShardRequest& request) {
  return (std::holds_alternative<Kinds>(request) || ...);
}

/// Requests that end work or keep leases alive are admitted even under overload. So are polls, of
/// which one serves all watches of a loop.
bool is_urgent(const ShardRequest& request) {
  if (const auto* const lease = std::get_if<LeaseCall>(&request))
    return lease->action != LeaseCall::Action::show;
  return is_any_of<IntakeCall, ResolveCall, InquireCall, ReleaseCall, EndedCall, UnpinCall,
                   UnlockCall, PollCall, PinCall, ResumeCall>(request);
}

/// Whether the response depends on which tokens the shard owns.
bool is_routed(const ShardRequest& request) {
  if (const auto* const page = std::get_if<PageCall>(&request)) return !page->pin;
  if (const auto* const poll = std::get_if<PollCall>(&request)) return !poll->after;
  return !is_any_of<IntakeCall, ResolveCall, InquireCall, ReleaseCall, UnpinCall, GrantCall,
                    LeaseCall, AcquireCall, AwaitCall, UnlockCall, LocksCall, EndedCall, Reserve,
                    PinCall, ResumeCall, InventoryCall, StreamCall>(request);
}

RequestClass class_of(const ShardRequest& request) {
  const auto* const call = std::get_if<TxnCall>(&request);
  if (call == nullptr || call->txn.restores) return RequestClass::other;
  return traits_of(call->txn).writes ? RequestClass::write : RequestClass::read;
}

KeyLayout layout_of(const Leadership& host) {
  const TermFacts& facts = host.facts();
  return {facts.bucket, host.properties().placement, facts.hash_seed, facts.shards,
          splits_of(host.bucket())};
}

Result<bool> has_overdue_key(const Rows& rows, const OwnerFilter& owned, ShardTime time) {
  bool overdue = false;
  std::size_t examined = 0;
  const auto visit = [&](std::string_view key, const SharedBytes&) {
    const std::optional<NumberedKey> index = split_row_key(key);
    if (!index || index->rest.empty()) return ScanStep::corrupt;
    if (index->number > time) return ScanStep::stop;
    const bool is_key = static_cast<RowKind>(index->rest.front()) == RowKind::key;
    overdue = (is_key && owned.owns(index->rest.substr(1))) || ++examined > overdue_search_rows_max;
    return overdue ? ScanStep::stop : ScanStep::next;
  };
  const Status scanned = scan_rows(rows, rows_of(RowKind::expiry), nullptr, visit);
  if (!scanned) return scanned.error();
  return overdue;
}

class LeaderMachine final : public ShardMachine {
 public:
  explicit LeaderMachine(Leadership& host) : term_(host, layout_of(host)) { load(); }

  RequestClass serve(SharedBytes bytes, Instant deadline, Respond respond) override {
    const bool full = term_.calls.full();
    const CallHandle call =
        term_.calls.open(std::move(respond), bytes.size(), term_.host.now(), deadline);
    Splits splits;
    std::optional<ShardRequest> request = decode_shard_request(bytes, splits);
    if (!request) {
      refuse(call, FailureCode::invalid_argument, "the shard cannot decode the request");
    } else if (full && !is_urgent(*request)) {
      refuse(call, FailureCode::overloaded, "the shard has too many requests; retry later");
    } else if (load_failure_) {
      term_.calls.respond(call, *load_failure_);
    } else if (!loaded_ && !intake_.is_incoming()) {
      early_.emplace_back(call, std::move(*request), splits);
    } else {
      const RequestClass kind = class_of(*request);
      dispatch(call, std::move(*request), splits);
      settle();
      return kind;
    }
    return RequestClass::other;
  }

  void committed(Ticket ticket) override {
    term_.journal.committed(ticket);
    term_.effects.drain();
  }

  void applied(Ticket ticket) override {
    const std::uint64_t position = term_.journal.applied_head().position.count;
    term_.journal.applied(ticket);
    if (term_.journal.applied_head().position.count != position) events_.update(term_.host.now());
    settle();
  }

  void tick() override {
    const Instant now = term_.host.now();
    if (!loaded_) {
      if (now >= load_at_) load();
      return intake_.tick();
    }
    term_.journal.observe_time();
    term_.journal.follow_properties();
    term_.journal.check_clock();
    term_.old_rows.tick();
    mover_.tick();
    leases_.tick(now);
    term_.holds.tick(now);
    delivery_.tick();
    participant_.tick(now);
    reads_.tick(now);
    pages_.tick(now);
    reservations_.expire(now);
    cuts_.tick(now);
    cut_coordinator_.tick(now);
    term_.pins.tick(now);
    events_.update(now);
    indexer_.tick();
    tables_.tick();
    log_time();
    sweeper_.tick();
    trimmer_.tick();
    term_.effects.drain();
  }

  void checkpoint() override {
    if (loaded_ && needs_time()) term_.journal.write(RowChanges());
    leases_.hand_over();
  }

  void stop() override { term_.calls.stop(term_.host.proposed()); }

  std::uint64_t prepared() const override { return participant_.prepared(); }
  bool is_split_stalled() const override { return mover_.is_stalled(); }
  ShardHistory history() const override {
    return loaded_ ? term_.journal.history() : ShardHistory();
  }
  SplitStage split_stage() const override {
    if (loaded_) return mover_.stage();
    return intake_.has_lost_rows() ? SplitStage::lost_rows : SplitStage::none;
  }

 private:
  void settle() {
    term_.effects.drain();
    mover_.update_gate();
    term_.effects.drain();
  }

  void load() {
    load_at_ = Instant::max();
    term_.effects.offload([](const Rows& rows) { return load_stored_state(rows); },
                          [this](Result<StoredState> stored) { finish_load(std::move(stored)); });
  }

  void finish_load(Result<StoredState> stored) {
    if (stored) {
      load_failure_.reset();
      // A child loads again once it is active, and its journal goes on.
      if (term_.journal.last() == 0) term_.journal.start(stored->state);
      intake_.start(stored->split);
      if (!intake_.is_incoming()) start_serving(std::move(*stored));
    } else {
      load_failure_ = storage_failure(stored.error());
      load_at_ = term_.host.now() + load_retry_interval;
    }
    for (auto& [call, request, splits] : std::exchange(early_, {})) {
      if (!load_failure_)
        dispatch(call, std::move(request), splits);
      else
        term_.calls.respond(call, *load_failure_);
    }
  }

  void start_serving(StoredState stored) {
    loaded_ = true;
    // Before any write, whose resolved stamp depends on them.
    for (HoldRow& hold : stored.holds) participant_.restore(std::move(hold));
    term_.journal.change_log().streams() = std::move(stored.streams);
    const bool recovered = stored.state.recovered_era < term_.host.facts().recovered_era;
    term_.pins.start(std::move(stored.pins));
    mover_.start(stored.split, recovered);
    term_.leases = std::move(stored.leases);
    term_.locks = std::move(stored.locks);
    term_.indexes = std::move(stored.indexes);
    for (DecisionRow& decision : stored.decisions) delivery_.add(std::move(decision), 0, 0);
    started_ = term_.journal.time();
    indexer_.start();
    tables_.start(std::move(stored.tables), recovered);
    term_.journal.follow_properties();
    leases_.start();
    sweeper_.tick();
  }

  bool needs_time() const {
    return term_.leases.any_live() || sweeper_.has_work() || trimmer_.has_work();
  }

  ShardTime stamp_interval() const {
    const ShardTime stamp = term_.journal.logged_time();
    // A crash then costs at most half of a lease's remaining time, and half of a term's progress.
    const ShardTime remaining = std::max(term_.leases.next_deadline(), stamp) - stamp;
    const ShardTime led = std::max(stamp, started_) - started_;
    return std::clamp(std::min(remaining / 2, led), stamp_interval_min_ms, stamp_interval_max_ms);
  }

  void log_time() {
    Journal& journal = term_.journal;
    if (journal.all_committed() && needs_time() &&
        (journal.anchor_moved() || journal.time() - journal.logged_time() >= stamp_interval()))
      journal.write(RowChanges());
  }

  /// A cut is read later, so it cannot look for overdue keys by itself. The sweeper's bound can
  /// only rule them out: it may stem from a receipt, or from a key that was replaced or has moved.
  void admit_cut(CallHandle call, const std::function<void()>& admitted) {
    if (call.arrived == 0 || sweeper_.next_expiry() > call.arrived) return admitted();
    term_.journal.after_apply([this, call, admitted] {
      auto search = [call, owned = term_.ownership.filter()](const Rows& rows) {
        return has_overdue_key(rows, owned, call.arrived);
      };
      term_.effects.offload(std::move(search), [this, call, admitted](Result<bool> overdue) {
        if (!overdue) return term_.calls.respond(call, storage_failure(overdue.error()));
        if (*overdue) return term_.calls.respond(call, overdue_key());
        admitted();
      });
    });
  }

  void refuse(CallHandle call, FailureCode code, const char* detail) {
    term_.calls.respond(call, Failure{code, detail});
  }

  std::optional<Failure> check_restore(const ShardRequest& request) const {
    if (const auto* const txn = std::get_if<TxnCall>(&request))
      return term_.restore_gate().admit(*txn);
    if (const auto* const cut = std::get_if<CutCall>(&request))
      return term_.restore_gate().admit(*cut);
    if (!is_any_of<GrantCall, LeaseCall, AcquireCall, UnlockCall>(request)) return std::nullopt;
    return term_.restore_gate().admit(std::string_view());
  }

  void dispatch(CallHandle call, ShardRequest request, const Splits& splits) {
    if (!loaded_) {
      if (auto* const batch = std::get_if<IntakeCall>(&request)) return handle(call, *batch);
      return term_.calls.respond(call, shard_splitting());
    }
    caller_layout_.splits = splits;
    call.depth = caller_layout_.depth_of(term_.shard());
    if (auto failure = term_.ownership.check(call); failure && is_routed(request))
      return term_.calls.respond(call, *failure);
    if (auto failure = check_restore(request)) return term_.calls.respond(call, *failure);
    if (auto failure = tables_.admit(request)) return term_.calls.respond(call, *failure);
    term_.journal.follow_properties();
    leases_.expire();
    const ShardTime key_time = term_.journal.key_time();
    sweeper_.expire(key_time);
    call.arrived = key_time + term_.journal.doubt();
    std::visit([this, call](auto& each) { handle(call, each); }, request);
  }

  void handle(CallHandle call, TxnCall& request) {
    if (auto failure = check_txn(request.txn, term_.journal.limits()))
      return term_.calls.respond(call, *failure);
    TxnPlan plan = plan_txn(request.txn, caller_layout_);
    plan_additions(request.additions, caller_layout_, plan);
    if (!request.txn.idempotency_key.empty())
      plan.receipt_tag = receipt_tag(lowest_token_of(request.txn, caller_layout_));
    plan.tables = std::move(request.tables);
    if (plan.shards[0].shard != term_.shard())
      return refuse(call, FailureCode::invalid_argument, "this shard is not the request's home");
    if (plan.shards.size() > 1 && !plan.traits.writes && !plan.traits.uses_leases)
      return read_coordinator_.read(call, std::move(request.txn), std::move(plan));
    coordinator_.execute(call, std::move(request), std::move(plan));
  }
  void handle(CallHandle call, ClaimCall& request) {
    TxnPlan plan = plan_claims(request, caller_layout_);
    if (plan.shards[0].shard != term_.shard())
      return refuse(call, FailureCode::invalid_argument, "this shard is not the request's home");
    coordinator_.execute(call, std::move(request), std::move(plan));
  }
  void handle(CallHandle call, IndexStateCall& it) { indexer_.report(call, it); }
  void handle(CallHandle call, Reserve& request) {
    term_.calls.respond(call, reservations_.reserve(request, term_.host.now()));
  }
  void handle(CallHandle call, FindClaimsCall& it) { find_claims(term_, call, std::move(it)); }
  void handle(CallHandle call, TablesCall& request) {
    indexer_.tick();  // the indexes of a deleted table stop serving before its items go
    tables_.survey(call, request);
  }
  void handle(CallHandle call, InventoryCall& it) { serve_inventory(term_, call, std::move(it)); }
  void handle(CallHandle call, PrepareCall& it) { participant_.prepare(call, std::move(it)); }
  void handle(CallHandle call, ResolveCall& it) { participant_.resolve(call, std::move(it)); }
  void handle(CallHandle call, InquireCall& it) { coordinator_.inquire(call, it); }
  void handle(CallHandle call, HoldCall& request) {
    if (!request.range) return reads_.hold(call, std::move(request));
    admit_cut(call, [this, call, request] { reads_.hold(call, request); });
  }
  void handle(CallHandle call, ReleaseCall& it) { reads_.release(call, std::move(it)); }
  void handle(CallHandle call, CutCall& it) {
    cut_coordinator_.cut(call, std::move(it), caller_layout_);
  }
  void handle(CallHandle call, PauseCall& request) {
    admit_cut(call, [this, call, request] { cuts_.pause(call, request); });
  }
  void handle(CallHandle call, PinCall& it) { cuts_.pin(call, std::move(it)); }
  void handle(CallHandle call, ResumeCall& it) { cuts_.resume(call, it); }
  void handle(CallHandle call, PageCall& it) { reads_.page(call, std::move(it)); }
  void handle(CallHandle call, PollCall& it) { events_.poll(call, std::move(it)); }
  void handle(CallHandle call, StreamCall& it) { serve_stream(term_, call, it); }
  void handle(CallHandle call, HistoryCall& /*request*/) {
    term_.calls.respond_read(call, term_.journal.last(), history());
  }
  void handle(CallHandle call, GrantCall& it) { leases_.grant(call, std::move(it)); }
  void handle(CallHandle call, LeaseCall& it) { leases_.lease(call, it); }
  void handle(CallHandle call, AcquireCall& it) { leases_.acquire(call, std::move(it)); }
  void handle(CallHandle call, AwaitCall& it) { leases_.await(call, it); }
  void handle(CallHandle call, UnlockCall& it) { leases_.unlock(call, it); }
  void handle(CallHandle call, LocksCall& it) { leases_.list(call, it); }
  void handle(CallHandle call, EndedCall& it) { leases_.ended(call, std::move(it)); }
  void handle(CallHandle call, UnpinCall& it) { reads_.unpin(call, it); }
  void handle(CallHandle call, IntakeCall& it) { intake_.receive(call, std::move(it)); }

  TermContext term_;
  Delivery delivery_{term_};
  Coordinator coordinator_{term_, delivery_};
  Participant participant_{term_};
  TableServer tables_{term_};
  PageServer pages_{term_, participant_, tables_};
  ReadServer reads_{term_, pages_};
  ReadCoordinator read_coordinator_{term_};
  CutServer cuts_{term_, reads_};
  CutCoordinator cut_coordinator_{term_, read_coordinator_};
  LeaseServer leases_{term_, coordinator_};
  EventServer events_{term_};
  Sweeper sweeper_{term_};
  LogTrimmer trimmer_{term_};
  Indexer indexer_{term_};
  Reservations reservations_;
  Mover mover_{term_};
  Intake intake_{term_, [this] { load(); }};

  KeyLayout caller_layout_ = term_.layout;  // of the request that is being dispatched
  bool loaded_ = false;
  ShardTime started_ = 0;  // serving time
  Instant load_at_ = Instant::max();
  std::optional<Failure> load_failure_;
  std::vector<std::tuple<CallHandle, ShardRequest, Splits>> early_;  // arrived during the load
};

}  // namespace

std::unique_ptr<ShardMachine> make_machine(Leadership& leadership) {
  return std::make_unique<LeaderMachine>(leadership);
}

std::optional<std::uint64_t> client_bytes(std::string_view key, std::string_view value) {
  if (!key.starts_with(static_cast<char>(RowKind::key))) return std::nullopt;
  const std::optional<KeyRow> row = decode_key_row(SharedBytes(nullptr, value));
  return key.size() - 1 + (row ? row->value_size() + row->meta.size() : 0);
}

}  // namespace ouro::strong
