#include "node/control.hpp"

#include "base/feature.hpp"
#include "cluster/cluster_wire.hpp"
#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/model/run_counters.hpp"
#include "node/autopilot/rejoin.hpp"
#include "node/bootstrap/founding_record.hpp"
#include "node/bootstrap/upgrade_wait.hpp"
#include "node/join.hpp"
#include "runtime/hello.hpp"
#include "runtime/not_served.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"

#include <spdlog/spdlog.h>
#include <functional>

#include <chrono>
#include <set>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr Duration look_again = 1s;
constexpr Duration first_look = 20ms;
constexpr Duration look_at_hints = 50ms;
constexpr Duration registering_time = 5s;
constexpr Duration catching_up_max = 5s;
/// With regions, the log on disk has all that this node has applied.
constexpr Duration catching_up_max_with_regions = 3s;
/// How long a removed node waits at its start for a member that says whether it was admitted.
constexpr Duration admission_check_max = 15s;
constexpr Duration no_view_warning_interval = 5s;
constexpr Duration handing_over_max = 1s;
/// So soon members of a cluster find whoever founds another at the address of one of theirs. Who
/// comes later mistakes this node for another.
constexpr Duration founding_noticed = 10s;
/// A member that is met elsewhere must be reached there after this, or the log is right.
constexpr Duration moving_time = 5s;
/// So long removed nodes are still talked to, so that they hear of it.
constexpr Duration farewell = 15s;
constexpr unsigned takes_no_writes = 1000;

bool same_place(const PeerAddress& one, const PeerAddress& other) {
  return one.host == other.host && one.port == other.port;
}

Task<Message> respond_with(Message response) { co_return response; }

bool is_superseded(const cluster::Member& registered, const cluster::Identity& own) {
  return cluster::is_superseded(registered.boot, own.boot, own.earlier_boots);
}

Error refused_as_removed() {
  return {ErrorCode::denied,
          "this node was removed from the cluster: to bring the machine back, start it with an "
          "empty --data-dir and --join"};
}

}  // namespace

Control::Control(Parts parts, std::function<void(Error)> failed)
    : parts_(parts),
      failed_(std::move(failed)),
      metadata_(
          {*parts.storage.meta, raft_table, parts.world.control(), parts.identity.node, parts.run}),
      liveness_(parts.world.control(), {parts.identity.node, parts.identity.boot, parts.run}),
      steward_({metadata_, sightings_, parts.world.control(), parts.identity.node}),
      sizes_({*parts.storage.data, *parts.storage.transfer_lane, parts.world.control(), metadata_,
              parts.identity.node}),
      fence_(metadata_, parts.identity.node, false),
      monitor_(monitor_parts()),
      peer_monitor_(
          "peer_monitor", parts.world.control(), [this] { return monitor_peers(); }, look_again),
      registering_(parts.world.control().clock().make_timer()),
      nursery_(parts.world.control().executor(), parts.world.control().clock()) {}

Control::~Control() = default;

IdentityMonitor::Parts Control::monitor_parts() {
  return {parts_.world.direct().control(),
          metadata_,
          fence_,
          parts_.config,
          parts_.identity,
          parts_.run,
          [this](StopReason reason) { nursery_.spawn(stop(std::move(reason))); },
          [this](std::uint64_t founding) { adopt_founding(founding); },
          [this](const PeerReport& report) { member_found(report); }};
}

// The first state of the log, in case the log is still empty. Nothing: the leader sends it.
Result<std::optional<cluster::State>> Control::founding_state() const {
  const auto record = read_founding_record(*parts_.storage.meta);
  if (!record) return record.error();
  Result<cluster::State> state = Error{ErrorCode::not_found, {}};
  if (parts_.identity.founding != 0) {
    if (*record && (*record)->accepted &&
        (*record)->accepted->founding_id == parts_.identity.founding)
      state = cluster::found(*(*record)->accepted);
  } else if (parts_.config.founding) {  // release 0.1.0 founds from the configuration alone
    cluster::Settings settings = *parts_.config.founding;
    settings.cluster = parts_.identity.cluster;
    settings.hash_seed = parts_.identity.hash_seed;
    state = cluster::found(settings);
  }
  if (!state) return std::optional<cluster::State>();
  return std::optional(std::move(*state));
}

Task<Status> Control::begin(const bool& closing) {
  const auto contacts = cluster::read_contacts(*parts_.storage.meta, system_table);
  if (!contacts) co_return contacts.error();
  const auto founding = founding_state();
  if (!founding) co_return founding.error();
  const Status opened = metadata_.open(*founding);
  if (!opened) co_return opened.error();

  Loop& loop = parts_.world.control();
  begun_ = loop.clock().now();
  std::vector<PeerAddress> known;
  for (const cluster::Contact& contact : *contacts)
    known.push_back({contact.node, contact.host, contact.port});
  const auto state = metadata_.state();
  if (state) adopt(*state);
  keys_.distribute();
  loop.peers().serve(*this);
  std::optional<StopReason> reason = co_await monitor_.check_at_start(known);
  const bool may_be_admitted = state && state->autopilot.enabled && state->removed.contains(self());
  while (!reason && may_be_admitted && !closing &&
         loop.clock().now() < begun_ + admission_check_max) {
    co_await sleep_until(loop.clock(), loop.clock().now() + look_again);
    reason = co_await monitor_.check_at_start(known);
  }
  if (reason) {
    if (reason->rejoin != cluster::Rejoin::never) co_return rejoin(reason->rejoin, reason->members);
    if (reason->permanent) co_await remember_refusal(reason->error.message);
    co_return reason->error;
  }
  checked_ = true;
  if (hearsay_.empty()) take_hearsay(known);
  liveness_.on_change([this](const cluster::swim::Event&) {
    remember_looks();
    steward_.wake();
  });
  liveness_.start();
  metadata_.start([this] { state_changed(); });
  monitor_.start();
  if (const Status let_in = co_await wait_for_view(closing); !let_in) co_return let_in.error();
  // After a restart the log on disk may end before what this node had shown to others. It serves
  // with what it has only if nobody can tell it more.
  const Duration patience =
      metadata_.view()->has_regions() ? catching_up_max_with_regions : catching_up_max;
  found_leader_ = (co_await metadata_.catch_up(loop.clock().now() + patience)).has_value();
  peer_monitor_.start();
  if (awaits_upgrade())
    if (const Status raised = co_await upgrade(closing); !raised) co_return raised;
  steward_.start();
  co_return Status();
}

// Until the level has risen, the node may return to its earlier release. It therefore only
// registers, and stores nothing that this release would reject.
Task<Status> Control::upgrade(const bool& closing) {
  if (const Status noted = note_unswept_rows(*parts_.storage.meta, level_); !noted) co_return noted;
  liveness_.set_health(cluster::swim::health_not_serving);
  start_registering();
  const Status raised = co_await wait_for_upgrade(
      {parts_.world.control(), metadata_, liveness_, parts_.config, self()}, closing);
  if (!raised) co_return raised;
  // Earlier releases are locked out before anything is stored in a format of the new level.
  co_await commit_meta(cluster::identity_update(system_table, parts_.identity, level_));
  liveness_.set_health({});
  found_leader_ = true;
  co_return Status();
}

// The leader sends the log to the registered address. A node that has no log yet and is elsewhere
// now must therefore register first. A new node waits for the entry of its own join, because the
// earlier ones may lack any bucket or revocation.
Task<Status> Control::wait_for_view(const bool& closing) {
  Loop& loop = parts_.world.control();
  const Seed own{parts_.config.host, parts_.config.peer_port};
  Instant next_attempt = loop.clock().now();
  Instant next_warning = next_attempt + no_view_warning_interval;
  const auto has_joined = [this] {
    return metadata_.view() && self() < metadata_.state()->next_node;
  };
  while (!has_joined() && !closing) {
    if (loop.clock().now() >= next_attempt && monitor_.registered_address().value_or(own) != own) {
      std::vector<PeerAddress> members;
      for (const auto& [id, address] : hearsay_) members.push_back(address);
      const Status registered = co_await register_through(loop, std::move(members), parts_.config,
                                                          parts_.identity, parts_.run);
      if (!registered && is_refusal(registered.error().code)) co_return registered;
      next_attempt = loop.clock().now() + look_again;
    }
    if (loop.clock().now() >= next_warning) {
      spdlog::warn(
          "msg=\"waiting for the cluster's metadata: check that the cluster has a leader and can "
          "reach this node at its advertised address (--advertise)\" advertised={} "
          "no_response={:?}",
          address_text(own), monitor_.failures().text());
      next_warning = loop.clock().now() + no_view_warning_interval;
    }
    co_await sleep_until(loop.clock(), loop.clock().now() + first_look);
  }
  if (!has_joined())
    co_return Error{ErrorCode::closed, "the node shut down before it joined the cluster"};
  co_return Status();
}

void Control::adopt(const cluster::State& state) {
  adopt_founding(state.founding_id);
  if (cluster::becomes_guarded(std::exchange(level_, state.feature_level), state.feature_level))
    nursery_.spawn(commit_meta(cluster::identity_update(system_table, parts_.identity, level_)));
}

void Control::adopt_founding(std::uint64_t founding) {
  if (founding == 0 || founding == parts_.identity.founding) return;
  parts_.identity.founding = founding;
  nursery_.spawn(announce_founding());
}

Task<void> Control::announce_founding() {
  // Renaming cannot fail, and a lost write is made up for from the log or by the next probe.
  static_cast<void>(co_await parts_.world.start_peers(peer_identity_of(parts_.identity)));
  co_await commit_meta(cluster::identity_update(system_table, parts_.identity, level_));
}

void Control::serve(kv::TransferHomes& homes, kv::RebuildGate& gate, kv::IndexBuilder& indexes) {
  const auto log_failed_seed = [](ring::Arc arc, const Error& why) {
    spdlog::info("msg=\"a bulk copy was abandoned; the arc will be streamed\" arc={} cause={:?}",
                 arc, why.message);
  };
  kv::SeederOptions seeding{parts_.config.repair.seed_bytes, log_failed_seed};
  mover_ = std::make_unique<kv::Mover>(
      kv::Mover::Parts{metadata_, liveness_, parts_.world.control(), parts_.identity.node, homes,
                       *parts_.storage.data, gate,
                       std::bind_front(&kv::IndexBuilder::is_built, &indexes), std::move(seeding)});
  mover_->start();
  start_registering();
  if (!found_leader_) start_unregistered();
}

bool Control::is_settled(Instant patience) const {
  if (!fence_.may_mint()) return false;
  Loop& loop = parts_.world.control();
  std::size_t reached = 0, others = 0;
  // A region serves without the others, so they are awaited only briefly.
  const bool awaits_regions = fence_.is_registered() && loop.clock().now() < patience;
  for (const auto& [id, address] : present_) {
    if (id == self() || !(awaits_regions || metadata_.view()->same_region(id, self()))) continue;
    ++others;
    reached += loop.peers().reachable(id);
  }
  return reached == others || (loop.clock().now() >= patience && 2 * reached >= others);
}

Task<void> Control::hand_over() {
  const Instant deadline = parts_.world.control().clock().now() + handing_over_max;
  return metadata_.hand_over(deadline);
}

Task<void> Control::close() {
  closing_ = true;
  peer_monitor_.stop();
  encryption_reporter_.stop();
  registering_->wake();
  // First, for the others wait for what they asked of it.
  co_await metadata_.close();
  co_await fetcher_.close();
  co_await monitor_.close();
  if (mover_) co_await mover_->close();
  co_await sizes_.close();
  co_await steward_.close();
  co_await liveness_.close();
  co_await peer_monitor_.close();
  co_await encryption_reporter_.close();
  co_await nursery_.close();
}

Task<Message> Control::answer(NodeId from, Message request, Instant deadline) {
  if (has_kind(request, BootstrapMessage::probe)) return respond_with(answer_probe(request));
  if (!checked_) return respond_with(not_served());
  if (from != NodeId{} && cluster::Liveness::takes(request.kind))
    return liveness_.answer(from, std::move(request), deadline);
  if (from != NodeId{} && kv::ArcSizes::takes(request.kind))
    return sizes_.answer(std::move(request));
  if (from != NodeId{} && request.kind == static_cast<std::uint16_t>(cluster::MessageKind::part))
    return answer_part(std::move(request), deadline);
  if (from != NodeId{} && !awaits_upgrade() && cluster::Takeover::takes(request))
    return takeover_.answer(std::move(request), deadline);
  if (from != NodeId{} && autopilot_ &&
      request.kind >= static_cast<std::uint16_t>(AutopilotMessage::report) &&
      request.kind < static_cast<std::uint16_t>(AutopilotMessage::reply))
    return autopilot_(std::move(request));
  return metadata_.answer(from, std::move(request), deadline);
}

Task<Message> Control::answer_stranger(const std::string& key, Message request, Instant deadline) {
  return answer(NodeId{}, keys_.with_key(std::move(request), key), deadline);
}

Message Control::answer_probe(const Message& request) {
  const Result<NodeDescription> sender = decode_probe(request);
  if (!sender) return cluster::refused_message();
  if (checked_ && sender->phase >= NodePhase::active)
    look_who_asks({sender->node, sender->registration});
  return monitor_.answer_probe(*sender);
}

// The instance is known to the node itself and to members only.
void Control::look_who_asks(const cluster::Register& asker) {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  const cluster::Member* const known = state ? member(*state, asker.node) : nullptr;
  const cluster::Registration& registration = asker.registration;
  if (known != nullptr && known->instance == registration.instance)
    meet({asker.node, registration.host, registration.peer_port});
}

// Members of a cluster look for each other at the addresses they know. A node whose disk was lost
// and that is started as it was the first time would found another cluster there, and its clients
// would find nothing.
void Control::turned_away(const PeerIdentity& caller) {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  turned_away_at_ = parts_.world.control().clock().now();
  const bool founder = parts_.first_run && parts_.config.founding.has_value();
  // Others have joined: then it is what it claims to be.
  if (refused_ || !state || state->next_node != NodeId(2)) return;
  refused_ = true;
  if (!founder || *turned_away_at_ >= begun_ + founding_noticed) {
    spdlog::warn(
        "msg=\"a node of another cluster expects one of its members at this address\" node={} "
        "cluster={:016x}",
        to_integer(caller.node), caller.cluster);
    return;
  }
  std::string why =
      "the data directory was empty, so this node bootstrapped a new cluster; but node " +
      std::to_string(to_integer(caller.node)) +
      " of another cluster expects one of its members at this address. If that member's disk was "
      "lost, start with an empty --data-dir and --join, then replace the member (ouro cluster "
      "replace). Otherwise remove it from that cluster (ouro cluster lost) or use another "
      "--peer-port, and start with an empty --data-dir";
  nursery_.spawn(stop({{ErrorCode::denied, std::move(why)}, true}));
}

Task<void> Control::stop(StopReason reason) {
  if (reason.rejoin != cluster::Rejoin::never)
    co_return failed_(rejoin(reason.rejoin, reason.members));
  // A node that left in order has given up its vote, so a leader was removed by force.
  if (reason.removed && metadata_.group().status().role != raft::Role::leader)
    reason.error.code = removed().code;
  if (reason.permanent) co_await remember_refusal(reason.error.message);
  failed_(std::move(reason.error));
}

// Hints are handed on as soon as this node knows that it leaves, and it takes no more of them.
Task<Message> Control::answer_part(Message request, Instant deadline) {
  const Result<Epoch> epoch = cluster::decode_epoch(cluster::MessageKind::part, request);
  if (!epoch) co_return cluster::refused_message();
  Clock& clock = parts_.world.control().clock();
  const auto may_go = [&] {
    const std::shared_ptr<const cluster::View> view = metadata_.view();
    return view && view->epoch() >= *epoch && !view->stays(parts_.identity.node) &&
           !parts_.hints.any();
  };
  while (!closing_ && !may_go() && clock.now() + look_at_hints < deadline)
    co_await sleep_until(clock, clock.now() + look_at_hints);
  const bool cannot = parts_.storage.data->pressure().permille >= takes_no_writes;
  const Epoch answer = may_go() ? *epoch : cannot ? cluster::cannot_part : 0;
  co_return cluster::encode_epoch(cluster::MessageKind::reached, answer);
}

void Control::remember_looks() {
  sightings_.look(*liveness_.view(), parts_.world.control().clock().now());
}

void Control::sample_transfers() {
  if (!mover_) return;
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  std::vector<cluster::TransferMeter::Fetch> fetches;
  // A fetch of an aborted change may still be ending.
  for (const kv::Transfer& transfer : mover_->transfers())
    if (state->change && state->change->arcs[transfer.arc].session == transfer.session)
      fetches.push_back({transfer.arc, transfer.fraction, transfer.bytes});
  sizes_.meter().sample(parts_.world.control().clock().now(), *state, self(), fetches);
}

void Control::state_changed() {
  encryption_reporter_.wake();
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  if (!state) return;
  adopt(*state);
  const std::shared_ptr<const cluster::View> view = metadata_.view();
  liveness_.set_members(*view);
  parts_.world.set_regions(*view, parts_.identity.node);
  liveness_.set_applied(state->epoch);
  std::erase_if(hearsay_, [&](const auto& entry) {
    return state->members.contains(entry.first) || state->removed.contains(entry.first);
  });
  if (!hearsay_.empty() && fence_.is_registered() &&
      state->members.contains(metadata_.group().status().leader))
    hearsay_.clear();  // the leader will deliver the rest of the log
  set_addresses();
  keys_.distribute();
  look_at_own_fate();
  steward_.wake();
  fetcher_.start();
  if (mover_) mover_->wake();
  if (listener_) listener_();
}

// Every loop talks to all members, and for a moment to those that are none any more, so that they
// hear of it.
void Control::set_addresses() {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  const Instant now = parts_.world.control().clock().now();
  std::map<NodeId, PeerAddress> members;
  for (const auto& [id, member] : state->members)
    if (!member.lost) members[id] = {id, member.host, member.peer_port};
  for (const auto& [id, address] : present_)
    if (!members.contains(id)) departed_.try_emplace(id, Departed{address, now});
  // Lost nodes behind a cut may have a leader and epochs of their own. Without a connection they
  // send probes, and learn of their loss from the responses.
  for (const cluster::Loss& loss : state->losses)
    for (const auto& [id, address] : loss.nodes) {
      departed_.erase(id);
      hearsay_.erase(id);
    }
  std::erase_if(departed_, [&](const auto& entry) {
    return members.contains(entry.first) || now - entry.second.since >= farewell;
  });
  present_ = members;
  std::vector<PeerAddress> peers;
  for (const auto& [id, departed] : departed_) members[id] = departed.address;
  for (const auto& [id, address] : hearsay_) members.try_emplace(id, address);
  for (const auto& [id, address] : members) {
    if (id == parts_.identity.node) continue;
    const auto moved = moved_.find(id);
    const bool elsewhere = moved != moved_.end() && same_place(moved->second.before, address);
    peers.push_back(elsewhere ? moved->second.now : address);
    if (moved != moved_.end() && !elsewhere) moved_.erase(moved);  // the log knows better by now
  }

  parts_.world.control().peers().set_addresses(peers);
  const std::size_t loops = parts_.world.loop_count();
  for (std::size_t i = 0; i < loops; ++i) {
    Loop& loop = parts_.world.loop(i);
    const bool named = loops > 1 && !awaits_upgrade();
    post_to(loop.executor(), [&loop, peers, position = loop_position(i, loops), named] {
      if (named) loop.peers().set_loop_position(position);
      loop.peers().set_addresses(peers);
    });
  }
}

// Who took part until now ends as it was asked to.
Error Control::removed() const {
  Error why = refused_as_removed();
  if (fence_.is_registered()) why.code = ErrorCode::closed;
  return why;
}

Error Control::rejoin(cluster::Rejoin mode, std::vector<PeerAddress> members) const {
  return request_rejoin(parts_.world.files(), parts_.config.directory,
                        {self(), mode, std::move(members)});
}

void Control::look_at_own_fate() {
  if (const Status health = metadata_.health(); !health) return failed_(health.error());
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  const NodeId self = parts_.identity.node;
  if (const cluster::Rejoin mode = rejoin_of(*state, self); mode != cluster::Rejoin::never) {
    std::vector<PeerAddress> members;
    for (const auto& [id, address] : present_) members.push_back(address);
    return failed_(rejoin(mode, std::move(members)));
  }
  if (state->removed.contains(self)) return failed_(removed());
  const cluster::Member* const own = member(*state, self);
  if (own == nullptr) return;  // the log it has read does not reach that far yet
  if (own->lost)
    return failed_({ErrorCode::denied,
                    "this node was declared lost and its arcs were reassigned: start it with an "
                    "empty --data-dir and --join"});
  if (own->run == parts_.run) {
    fence_.open();
    liveness_.set_registered();
  } else if (fence_.is_registered() ||
             ((fence_.may_mint() || has_regions(*state)) && is_superseded(*own, parts_.identity))) {
    failed_({ErrorCode::denied,
             "another process took over the identity of this node: check whether its data "
             "directory was copied or is in use twice"});
  }
}

void Control::start_registering() {
  if (!std::exchange(registers_, true)) nursery_.spawn(register_run());
}

Task<void> Control::register_run() {
  Loop& loop = parts_.world.control();
  while (!closing_ && !fence_.is_registered()) {
    cluster::Command command;
    command.body = cluster::Register{parts_.identity.node,
                                     registration_of(parts_.config, parts_.identity, parts_.run),
                                     parts_.identity.earlier_boots};
    command.origin = {"the node itself", loop.clock().wall()};
    const Instant deadline = loop.clock().now() + registering_time;
    const auto done = co_await metadata_.propose(std::move(command), deadline);
    if (done || closing_) continue;
    if (done.error().code == ErrorCode::denied) co_await remember_refusal(done.error().message);
    // The autopilot may have removed this node while it started.
    if (done.error().code == ErrorCode::denied && metadata_.state()->autopilot.enabled &&
        !fence_.may_mint()) {
      Error why = co_await reconsider_refusal(parts_.world.direct(), parts_.storage, parts_.config,
                                              done.error());
      co_return failed_(std::move(why));
    }
    if (is_refusal(done.error().code)) co_return failed_(done.error());
    if (!fence_.may_mint())
      spdlog::warn(
          "msg=\"this boot is not registered yet, so other nodes coordinate its writes\" why={:?}",
          to_string(done.error()));
    start_unregistered();
    co_await registering_->wait_until(loop.clock().now() + look_again);
  }
}

void Control::start_unregistered() {
  if (awaits_upgrade() || !metadata_.view()->has_regions()) return;
  monitor_.seek_consent([this] {
    const cluster::Member* const own = member(*metadata_.state(), self());
    if (own == nullptr || own->lost || is_superseded(*own, parts_.identity)) return;
    fence_.open_unregistered(kv::random_counter_base(parts_.world.control().random().next()));
    spdlog::warn(
        "msg=\"no metadata leader: this boot coordinates writes before it is registered\"");
  });
}

// Where that fails the next run is refused as well, or asked again by a person.
Task<void> Control::remember_refusal(std::string why) {
  return commit_meta(cluster::refusal(system_table, std::move(why)));
}

Task<void> Control::commit_meta(engine::Batch batch) {
  auto start = [&](Reply<bool> reply) {
    const auto done = std::make_shared<Reply<bool>>(std::move(reply));
    const auto ended = [done](const auto& written) { (*done)(written.has_value()); };
    if (!parts_.storage.meta->commit(std::move(batch), engine::Durability::disk, ended))
      (*done)(false);
  };
  auto waiting = await_reply<bool>(start);
  static_cast<void>(co_await std::move(waiting));
}

Task<WorkerStep> Control::monitor_peers() {
  remember_looks();  // whoever is slow is not always told as a change
  sample_transfers();
  parts_.world.region_links().measure(*liveness_.view());
  if (fence_.is_registered() && !awaits_upgrade() && keys_.is_stale())
    nursery_.spawn(keys_.record_own_key());
  if (forget_moved() || !departed_.empty()) set_addresses();
  co_return WorkerStep::idle(look_again);
}

void Control::set_encrypted(bool encrypted) {
  if (std::exchange(encrypted_, encrypted) == encrypted) return;
  encryption_reporter_.wake();
  encryption_reporter_.start();
}

Task<WorkerStep> Control::report_encryption() {
  const cluster::Member* const own = member(*metadata_.state(), self());
  if (own == nullptr || own->run != parts_.run || own->encrypted == encrypted_)
    co_return WorkerStep::idle(look_again);
  Clock& clock = parts_.world.control().clock();
  cluster::Command command{cluster::ReportEncryption{self(), parts_.run, encrypted_},
                           {"the node itself", clock.wall()}};
  const auto done = co_await metadata_.propose(std::move(command), clock.now() + registering_time);
  co_return done ? WorkerStep::progress() : WorkerStep::of(done.error(), look_again);
}

// A node that was away, or that joins, has a log that names members of long ago: it lets only those
// in and talks only to those. Whoever it still knows, or was told of by its user, knows more.
void Control::member_found(const PeerReport& report) {
  meet({report.peer.node, report.place.host, report.place.port});
  take_hearsay(report.members);
}

void Control::meet(PeerAddress met) {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  const cluster::Member* const known = state ? member(*state, met.node) : nullptr;
  if (known == nullptr || met.node == parts_.identity.node) return;
  const PeerAddress before{met.node, known->host, known->peer_port};
  Loop& loop = parts_.world.direct().control();
  if (same_place(before, met)) {
    if (moved_.erase(met.node) > 0) set_addresses();
    return;
  }
  if (loop.peers().reachable(met.node)) return;
  const auto known_there = moved_.find(met.node);
  if (known_there != moved_.end() && same_place(known_there->second.now, met)) return;
  moved_[met.node] = {before, std::move(met), loop.clock().now()};
  set_addresses();
}

bool Control::forget_moved() {
  const Instant now = parts_.world.control().clock().now();
  return std::erase_if(moved_, [&](const auto& entry) {
           return now - entry.second.since >= moving_time &&
                  !parts_.world.direct().control().peers().reachable(entry.first);
         }) > 0;
}

void Control::take_hearsay(const std::vector<PeerAddress>& members) {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  // A peer that is as far behind as this node must not make it forget the newer members.
  if (!state || hearsay_.size() > cluster::StateLimits::members) hearsay_.clear();
  std::erase_if(hearsay_, [&](const auto& entry) { return entry.first < state->next_node; });
  for (const PeerAddress& member : members)
    if (member.node != parts_.identity.node && !(state && state->removed.contains(member.node)))
      hearsay_[member.node] = member;
  if (state) return set_addresses();
  parts_.world.control().peers().set_addresses(members);
}

}  // namespace ouro::node
