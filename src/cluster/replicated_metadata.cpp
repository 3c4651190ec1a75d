#include "cluster/replicated_metadata.hpp"

#include "base/address_text.hpp"
#include "base/check.hpp"
#include "base/published.hpp"
#include "cluster/call.hpp"
#include "cluster/planning/voters.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/state_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster {
namespace {

using namespace std::chrono_literals;

/// Between two attempts to find a leader.
constexpr Duration look_again = 50ms;
/// A leader that does not answer for so long is asked no more; the next one may be elected by then.
constexpr Duration forward_time = 3s;
constexpr Duration asking_time = 1s;
/// A new connection with TLS takes four round trips.
constexpr Duration asking_time_with_regions = 1500ms;
/// A voter that does not take over in that time is busy: the next one is asked.
constexpr Duration handing_over_time = 500ms;
/// Outcomes are looked up right after their entry was applied.
constexpr std::size_t outcomes_max = 4096;
constexpr std::size_t deferred_joins_max = 64;
/// A node repeats its request every few seconds, or later if members do not respond.
constexpr Duration deferred_join_time = 10s;

Error no_leader() {
  return {ErrorCode::timeout,
          "the metadata group has no leader: check that a majority of its voters is up (see GET "
          "/v1/cluster)"};
}

/// What an error of the road means for a command. One that was under way when time ran out may be
/// carried out all the same; one for which there was no room was not. (busy is left to the log: a
/// change runs, and asking again at once would not help.)
Error on_the_way(Error error) {
  if (error.code == ErrorCode::timeout) error.code = ErrorCode::connection_lost;
  if (error.code == ErrorCode::busy) error.code = ErrorCode::unreachable;
  return error;
}

/// A lost node shuts down, so the group could never replace a majority that is declared lost. Such
/// a command can arrive here if its nodes were down when it was sent.
Status check_voters_remain(const State& next, const raft::Configuration& group) {
  const auto is_lost = [&next](NodeId node) {
    const Member* const voter = member(next, node);
    return voter != nullptr && voter->lost;
  };
  for (const std::vector<NodeId>& voters : {group.voters, group.outgoing})
    if (!voters.empty() && 2 * std::ranges::count_if(voters, is_lost) >= std::ssize(voters))
      return Error{ErrorCode::denied, "a running voter of the metadata would be declared lost"};
  return {};
}

bool has_same_members(const State& a, const State& b) {
  return std::ranges::equal(a.members, b.members, [](const auto& one, const auto& other) {
    return one.first == other.first && one.second.lost == other.second.lost;
  });
}

/// Whether the feature level has risen beyond that of a lost member.
bool has_outdated_member(const State& state) {
  return std::ranges::any_of(state.members, [&state](const auto& entry) {
    return entry.second.features.max < state.feature_level;
  });
}

bool is_raft(const Message& message) {
  return message.kind >= raft::message_kind_min && message.kind <= raft::message_kind_max;
}

/// A node that names no region joins the first. Its contact in another suggests a mistake.
Error needs_region(const State& state, NodeId contact) {
  const std::string region(region_name(state, region_of(state, contact)));
  return {ErrorCode::invalid_argument, "this node has no --region, and joins through " +
                                           title(state, contact) + " in region " + region +
                                           ": start it with --region " + region +
                                           ", or with the region that it runs in"};
}

/// Certainly not carried out, and somebody else may do it.
bool ask_again(ErrorCode code) {
  return code == ErrorCode::not_leader || code == ErrorCode::unreachable;
}

/// One view behind several reference counts. Every request takes the view, and loops that shared a
/// count would contend for its cache line.
class StripedView {
 public:
  explicit StripedView(const std::shared_ptr<const View>& view) {
    struct alignas(64) Owner {
      std::shared_ptr<const View> view;
    };
    for (std::shared_ptr<const View>& stripe : stripes_)
      stripe = std::shared_ptr<const View>(std::make_shared<Owner>(Owner{view}), view.get());
  }

  std::shared_ptr<const View> share() const { return stripes_[thread_stripe(stripe_count)]; }

 private:
  static constexpr unsigned stripe_count = 16;
  std::array<std::shared_ptr<const View>, stripe_count> stripes_;
};

// A node that misses the announcement learns of the epoch from the log.
Task<void> announce_to(Peers& peers, NodeId node, Epoch epoch, Instant deadline) {
  const ReachRequest request{epoch};
  static_cast<void>(co_await call(peers, node, PeerLane::control, request, deadline));
}

}  // namespace

struct ReplicatedMetadata::Impl final : raft::StateMachine {
  explicit Impl(Parts given)
      : parts(given), group({given.db, given.raft_table, given.loop, given.self, *this}, {}) {}

  void apply(raft::Index index, raft::Term, std::string_view bytes) override {
    if (!health) return;  // going on without the entry would make another cluster of it
    const Result<Command> command = decode_command(bytes);
    if (!command) {
      health = Error{command.error().code,
                     "the metadata log has an entry that this build cannot "
                     "read: start a newer ouro (" +
                         command.error().message + ")"};
      if (changed) changed();
      return;
    }
    check(current != nullptr);
    if (!unpublished) unpublished = std::make_shared<State>(*current);
    outcomes.emplace_back(index, cluster::apply(*unpublished, *command));
    if (outcomes.size() > outcomes_max) outcomes.pop_front();
    // Nothing reads the state while open() replays the log, so entries change it in place. Only
    // the lost and former members are collected from the states in between.
    if (!replaying || !has_same_members(*unpublished, *current)) publish_applied();
  }

  void publish_applied() {
    std::shared_ptr<const State> next = std::exchange(unpublished, nullptr);
    if (!next) return;
    if (next->epoch != current->epoch) {
      publish(std::move(next));
    } else if (next->triggers != current->triggers) {  // no view depends on them
      current = next;
      state.publish(std::move(next));
    }
  }

  // After an unreadable entry the state is incomplete, and the log must stay for a newer build.
  std::string snapshot() override {
    snapshot_has_outdated = has_outdated_member(*current);
    return health ? encode_state(*current) : std::string();
  }

  // Release 0.8.0 rejects a snapshot with such a member, so a return to it needs a newer one.
  bool wants_snapshot() const override {
    return snapshot_has_outdated && !has_outdated_member(*current);
  }

  Status check_snapshot(std::string_view bytes) const override {
    const Result<State> decoded = decode_state(bytes);
    return decoded ? Status() : Status(decoded.error());
  }

  Status restore(std::string_view bytes, raft::Index) override {
    Result<State> state = decode_state(bytes);
    if (!state) return state.error();
    check(unpublished == nullptr);
    snapshot_has_outdated = has_outdated_member(*state);
    publish(std::make_shared<State>(std::move(*state)));
    return {};
  }

  std::shared_ptr<const View> shared_view() const {
    const auto striped = view.read();
    return striped.get() == nullptr ? nullptr : striped->share();
  }

  void publish(std::shared_ptr<const State> next) {
    const std::shared_ptr<const View> before = shared_view();
    current = next;
    for (const auto& [id, member] : next->members)
      if (member.lost) lost.insert(id);
    const auto is_decided = [this](const auto& entry) {
      return entry.second.lost || survivors.contains(entry.first);
    };
    if (std::ranges::all_of(next->members, is_decided)) survivors.clear();
    // A region that restarts without a leader has only its own disks to go by.
    group.set_durable_commit(has_regions(*next));
    view.publish(std::make_shared<const StripedView>(
        std::make_shared<const View>(view_of(*next, before.get()))));
    state.publish(std::move(next));
    if (changed) changed();
  }

  // During and after a takeover, lost voters that run again can have a leader of their own.
  bool ignores(NodeId node) const {
    return lost.contains(node) || (!survivors.empty() && !survivors.contains(node) &&
                                   parts.loop.clock().now() < survivors_until);
  }

  Result<Applied> outcome_at(raft::Index index) const {
    const auto at = std::ranges::find(outcomes, index, [](const auto& pair) { return pair.first; });
    if (at != outcomes.end()) return at->second;
    return Error{ErrorCode::connection_lost,
                 "the command is in the log, but its result is no longer available on this node"};
  }

  Task<Result<Applied>> propose_here(const Command& command, Instant deadline) {
    // As leader at first this node may not have applied all that was committed before.
    const Result<raft::Index> ready = co_await group.read_barrier(deadline);
    if (!ready) co_return no_leader();
    if (current == nullptr) co_return no_leader();
    const Status readable = check_level(command, current->feature_level);
    if (!readable) co_return readable.error();
    State trial = *current;
    Result<Applied> expected = cluster::apply(trial, command);
    if (const auto* const join = std::get_if<Join>(&command.body);
        join != nullptr && !expected && expected.error().code == ErrorCode::busy &&
        deferred.size() < deferred_joins_max)
      deferred[join->name] = {*join, parts.loop.clock().now()};
    if (!expected || !expected->changed) co_return expected;
    if (std::holds_alternative<ForgetLost>(command.body) ||
        std::holds_alternative<LoseRegion>(command.body))
      if (const Status led = check_voters_remain(trial, group.status().configuration); !led)
        co_return led.error();
    if (const auto* const begins = std::get_if<Register>(&command.body)) {
      const Status alone = co_await check_alone(*begins);
      if (!alone) co_return alone.error();
    }
    std::string bytes = encode_command(command);
    const Result<raft::Index> index = co_await group.propose(std::move(bytes), deadline);
    if (!index) co_return on_the_way(index.error());
    co_return outcome_at(*index);
  }

  /// A copied data directory and its original look alike: so the run that is registered is asked
  /// for at its address before another takes its place. It may be this very one.
  Task<Status> check_alone(const Register& begins) {
    const Member* const known = member(*current, begins.node);
    const bool another = known != nullptr && known->run != 0 &&
                         known->run != begins.registration.run &&
                         begins.registration.run != parts.run;
    if (!another) co_return Status();
    const ProcessName before{begins.node, known->run};
    const std::string where = address_text(known->host, known->peer_port);
    bool runs = before == ProcessName{parts.self, parts.run};
    if (!runs) {
      const Instant end = parts.loop.clock().now() +
                          (has_regions(*current) ? asking_time_with_regions : asking_time);
      auto asking =
          parts.loop.peers().introduce(known->host, known->peer_port, encode(WhoRequest()), end);
      const Result<ProcessName> found = co_await response_to<WhoRequest>(std::move(asking));
      runs = found && *found == before;
    }
    if (runs)
      co_return Error{ErrorCode::denied,
                      title(*current, begins.node) + " is already running at " + where +
                          ": its data directory may have been copied. Stop one of the two; a copy "
                          "must join with an empty --data-dir"};
    co_return Status();
  }

  Task<Result<Applied>> forward(NodeId to, MessageKind kind, const Command& command,
                                Instant deadline) {
    Message request = encode_request(kind, command);
    const Instant end = std::min(deadline, parts.loop.clock().now() + forward_time);
    const auto reply =
        co_await parts.loop.peers().call(to, PeerLane::control, std::move(request), end);
    if (!reply) co_return on_the_way(reply.error());
    Result<Applied> outcome = decode_outcome(*reply);
    // What the caller looks at next is this node's state.
    if (outcome) co_await reach(outcome->epoch, deadline);
    co_return outcome;
  }

  /// One attempt, wherever the leader is. Who has moved is not found by the leader before it has
  /// told its new address, so any member may carry that over.
  Task<Result<Applied>> propose_once(const Command& command, Instant deadline, bool may_relay) {
    const raft::GroupStatus status = group.status();
    if (status.role == raft::Role::leader) co_return co_await propose_here(command, deadline);
    if (status.leader != raft::no_node)
      co_return co_await forward(status.leader, MessageKind::propose, command, deadline);
    if (may_relay && current != nullptr) {
      const std::shared_ptr<const State> state = current;
      for (const auto& [id, other] : state->members) {
        if (id == parts.self || other.lost || !parts.loop.peers().reachable(id)) continue;
        Result<Applied> outcome = co_await forward(id, MessageKind::relay, command, deadline);
        if (outcome || !ask_again(outcome.error().code)) co_return outcome;
      }
    }
    co_return Error{ErrorCode::not_leader, "no leader is known"};
  }

  Task<Result<Applied>> propose(Command command, Instant deadline, bool may_relay) {
    Clock& clock = parts.loop.clock();
    while (clock.now() < deadline && !closing) {
      Result<Applied> outcome = co_await propose_once(command, deadline, may_relay);
      if (outcome || !ask_again(outcome.error().code)) co_return outcome;
      if (!may_relay) co_return outcome;
      co_await sleep_until(clock, std::min(deadline, clock.now() + look_again));
    }
    co_return no_leader();
  }

  Task<void> reach(Epoch epoch, Instant deadline) {
    Clock& clock = parts.loop.clock();
    while ((current == nullptr || current->epoch < epoch) && clock.now() < deadline && !closing)
      co_await sleep_until(clock, std::min(deadline, clock.now() + look_again / 10));
  }

  Welcome welcome_for(NodeId node) const {
    Welcome welcome;
    welcome.cluster = current->cluster;
    welcome.hash_seed = current->hash_seed;
    welcome.node = node;
    welcome.next_node = current->next_node;
    for (const auto& [id, member] : current->members) {
      if (id != node) welcome.members.push_back({id, member.host, member.peer_port});
      if (member.instance != 0) welcome.begun.push_back(id);
    }
    return welcome;
  }

  Task<Message> answer_join(Message request, Instant deadline) {
    Result<Command> command = decode_request(request);
    const Join* const join = command ? std::get_if<Join>(&command->body) : nullptr;
    if (join == nullptr || current == nullptr) co_return refused_message();
    if (join->region.empty() && has_regions(*current) &&
        !member_with_instance(*current, join->registration.instance)) {
      if (region_of(*current, parts.self) != current->table.first)
        co_return encode_welcome(needs_region(*current, parts.self));
      command->origin.who = joined_without_region;
    }
    const Result<Applied> joined = co_await propose(*command, deadline, true);
    if (!joined) co_return encode_welcome(joined.error());
    Welcome welcome = welcome_for(joined->node);
    welcome.founding = current->founding_id;
    co_return encode_welcome(welcome);
  }

  Task<Message> answer_propose(Message request, Instant deadline) {
    const Result<Command> command = decode_request(request);
    if (!command) co_return encode_outcome(command.error());
    if (group.status().role != raft::Role::leader)
      co_return encode_outcome(
          Error{ErrorCode::not_leader, "this node is not the metadata leader"});
    const Result<Applied> outcome = co_await propose_here(*command, deadline);
    co_return encode_outcome(outcome);
  }

  Task<Message> answer_relay(Message request, Instant deadline) {
    const Result<Command> command = decode_request(request);
    if (!command) co_return encode_outcome(command.error());
    const Result<Applied> outcome = co_await propose(*command, deadline, false);
    co_return encode_outcome(outcome);
  }

  Task<Message> answer_reach(Message request, Instant deadline) {
    const Result<ReachRequest> wanted = decode<ReachRequest>(request);
    if (!wanted) co_return refused_message();
    co_await reach(wanted->epoch, deadline);
    co_return encode_reply<ReachRequest>(ReachedEpoch{current != nullptr ? current->epoch : 0});
  }

  Message answer_fetch(NodeId from, const Message& request) const {
    const Result<raft::Index> index = decode_epoch(MessageKind::fetch_log, request);
    if (!index) return refused_message();
    return group.committed_after(*index, from).value_or(refused_message());
  }

  Parts parts;
  std::atomic<Epoch> awaited = 0;
  std::atomic<bool> mark_requested = false, data_lost = false;
  std::map<std::string, std::pair<Join, Instant>> deferred;  // by name
  Published<StripedView> view;
  Published<State> state;
  std::shared_ptr<const State> current;  // the control loop's
  std::shared_ptr<State> unpublished;    // `current` with later entries applied
  bool replaying = true;
  bool snapshot_has_outdated = false;
  std::deque<std::pair<raft::Index, Result<Applied>>> outcomes;
  std::function<void()> changed;
  Status health;
  std::set<NodeId> lost;       // in this run; they stay connected for a moment after their removal
  std::set<NodeId> survivors;  // see follow_only()
  Instant survivors_until{};
  bool closing = false;
  raft::Group group;
};

ReplicatedMetadata::ReplicatedMetadata(Parts parts) : impl_(std::make_unique<Impl>(parts)) {}
ReplicatedMetadata::~ReplicatedMetadata() = default;

Status ReplicatedMetadata::open(const std::optional<State>& founding) {
  raft::Initial initial;
  if (founding) {
    initial.group = founding->founding_id != 0 ? founding->founding_id : founding->cluster;
    initial.foundation.emplace();
    initial.foundation->members = first_members(*founding);
    initial.foundation->state = encode_state(*founding);
  }
  Status opened = impl_->group.open(initial);
  impl_->replaying = false;
  impl_->publish_applied();
  return opened;
}

void ReplicatedMetadata::start(std::function<void()> changed) {
  impl_->changed = std::move(changed);
  impl_->group.start();
  if (impl_->current != nullptr) impl_->changed();
}

Task<void> ReplicatedMetadata::hand_over(Instant deadline) {
  const raft::GroupStatus status = impl_->group.status();
  if (status.role != raft::Role::leader) co_return;
  std::vector<raft::FollowerStatus> heirs;
  for (const raft::FollowerStatus& follower : status.followers)
    if (follower.recently_active && status.configuration.is_voter(follower.node))
      heirs.push_back(follower);
  std::ranges::sort(heirs, std::ranges::greater(), &raft::FollowerStatus::match);
  for (const raft::FollowerStatus& heir : heirs) {
    const Instant soon = std::min(deadline, impl_->parts.loop.clock().now() + handing_over_time);
    const Status taken = co_await impl_->group.transfer_leadership(heir.node, soon);
    if (taken) co_return;
  }
}

Task<void> ReplicatedMetadata::close() {
  impl_->closing = true;
  return impl_->group.close();
}

std::shared_ptr<const View> ReplicatedMetadata::view() const { return impl_->shared_view(); }
std::shared_ptr<const State> ReplicatedMetadata::state() const { return impl_->state.share(); }
Status ReplicatedMetadata::health() const { return impl_->health; }
raft::Group& ReplicatedMetadata::group() { return impl_->group; }
const raft::Group& ReplicatedMetadata::group() const { return impl_->group; }

std::uint64_t ReplicatedMetadata::stored_bytes(std::string_view bucket,
                                               std::uint64_t generation) const {
  const auto sizes = sizes_.read();
  if (sizes.get() == nullptr) return 0;
  const auto size = sizes->find(bucket);
  return size != sizes->end() && size->second.generation == generation ? size->second.bytes : 0;
}

void ReplicatedMetadata::note_awaited(Epoch epoch) const {
  impl_->awaited.store(epoch, std::memory_order_relaxed);
}

Epoch ReplicatedMetadata::take_awaited() {
  return impl_->awaited.exchange(0, std::memory_order_relaxed);
}

void ReplicatedMetadata::request_mark() const { impl_->mark_requested = true; }
void ReplicatedMetadata::note_data_loss() const { impl_->data_lost = true; }
bool ReplicatedMetadata::take_mark_request() { return impl_->mark_requested.exchange(false); }
bool ReplicatedMetadata::take_data_loss() { return impl_->data_lost.exchange(false); }

std::vector<Join> ReplicatedMetadata::deferred_joins() {
  const Instant oldest = impl_->parts.loop.clock().now() - deferred_join_time;
  std::erase_if(impl_->deferred,
                [oldest](const auto& entry) { return entry.second.second < oldest; });
  std::vector<Join> joins;
  for (const auto& [name, request] : impl_->deferred) joins.push_back(request.first);
  return joins;
}

Task<Status> ReplicatedMetadata::fetch_from(NodeId node, Instant deadline) {
  Message request = encode_epoch(MessageKind::fetch_log, impl_->group.status().commit);
  Loop& loop = impl_->parts.loop;
  const BulkCall call{node, PeerLane::control, deadline - loop.clock().now(),
                      [this] { return impl_->closing; }};
  const auto reply = co_await call_bulk(loop.peers(), loop.clock(), call, std::move(request));
  if (!reply) co_return reply.error();
  if (!impl_->ignores(node)) impl_->group.take_from_peer(node, *reply);
  co_return Status();
}

void ReplicatedMetadata::follow_only(std::set<NodeId> survivors, Instant end) {
  impl_->survivors = std::move(survivors);
  impl_->survivors_until = end;
}

Task<Result<Applied>> ReplicatedMetadata::propose(Command command, Instant deadline) {
  return impl_->propose(std::move(command), deadline, true);
}

Task<Status> ReplicatedMetadata::catch_up(Instant deadline) {
  const Result<raft::Index> index = co_await impl_->group.read_barrier(deadline);
  if (!index) co_return no_leader();
  co_return Status();
}

Task<Message> ReplicatedMetadata::answer(NodeId from, Message request, Instant deadline) {
  const bool stranger = from == NodeId{};
  if (is_raft(request) && impl_->ignores(from)) co_return refused_message();
  if (is_raft(request) && !stranger)
    co_return co_await impl_->group.answer(from, std::move(request), deadline);
  const auto kind = static_cast<MessageKind>(request.kind);
  if (kind == MessageKind::join)
    co_return co_await impl_->answer_join(std::move(request), deadline);
  if (kind == MessageKind::propose && !stranger)
    co_return co_await impl_->answer_propose(std::move(request), deadline);
  if (kind == MessageKind::relay && !stranger)
    co_return co_await impl_->answer_relay(std::move(request), deadline);
  if (kind == MessageKind::who)
    co_return encode_reply<WhoRequest>(ProcessName{impl_->parts.self, impl_->parts.run});
  if (kind == MessageKind::reach && !stranger)
    co_return co_await impl_->answer_reach(std::move(request), deadline);
  if (kind == MessageKind::fetch_log && !stranger) co_return impl_->answer_fetch(from, request);
  co_return refused_message();
}

Task<Result<Epoch>> ReplicatedMetadata::ask_applied(NodeId node, Epoch epoch, Instant deadline) {
  const ReachRequest request{epoch};
  const Result<ReachedEpoch> applied =
      co_await call(impl_->parts.loop.peers(), node, PeerLane::control, request, deadline);
  if (!applied) co_return applied.error();
  if (applied->epoch < epoch)
    co_return Error{ErrorCode::timeout, "the node is lagging behind the metadata log"};
  co_return applied->epoch;
}

Task<void> ReplicatedMetadata::announce(Epoch epoch, Instant deadline) {
  const std::shared_ptr<const State> known = state();
  Loop& loop = impl_->parts.loop;
  std::vector<Task<void>> calls;
  for (const auto& [id, other] : known->members)
    if (id != impl_->parts.self && !other.lost && loop.peers().reachable(id))
      calls.push_back(announce_to(loop.peers(), id, epoch, deadline));
  co_await when_all(loop.clock(), std::move(calls));
}

raft::Members first_members(const State& founding) {
  std::vector<VoterCandidate> candidates;
  for (const auto& [id, member] : founding.members) {
    const Seat* const place = seat(founding, id);
    // Founders that were absent are admitted through the log, so the others must be its majority.
    const VoterHealth health = member.instance != 0 ? VoterHealth::healthy : VoterHealth::away;
    candidates.push_back({id, place != nullptr ? place->zone : std::string(), health, false,
                          region_of(founding, id)});
  }
  raft::Members members;
  members.voters = choose_voters(std::move(candidates), founding.table.first);
  for (const auto& [id, member] : founding.members)
    if (!std::ranges::binary_search(members.voters, id)) members.learners.push_back(id);
  return members;
}

}  // namespace ouro::cluster
