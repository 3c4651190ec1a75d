#include "node/bootstrap/bootstrapper.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "node/join.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/hello.hpp"
#include "runtime/not_served.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr Duration founder_poll_interval = 300ms;
constexpr Duration joiner_poll_interval = 1s;
/// A majority waits this long for the other founders, one of which may hold the cluster's data.
constexpr Duration majority_delay = 3s;
/// A failed ballot has taken at least one round trip. A rival needs up to five: two to end its own
/// ballot, one to probe, and two for the next ballot.
constexpr int round_trips_per_turn = 5;
constexpr Duration proposer_spacing_max = round_trips_per_turn * stranger_time_max;
constexpr std::ptrdiff_t proposer_rank_max = 5;
constexpr Duration waiting_log_interval = 10s;
constexpr std::size_t callers_max = 256;

Result<bool> holds_replicas(engine::Db& data) {
  const std::string clocks = kv::clock_prefix();
  const auto rows = data.scan(kv::clocks_table, {clocks, kv::prefix_end(clocks)});
  rows->seek_to_first();
  if (const Status status = rows->status(); !status) return status.error();
  return rows->valid();
}

std::vector<Seed> places_of(const std::vector<PeerReport>& reports) {
  std::vector<Seed> places;
  for (const PeerReport& report : reports) add_address(places, report.place);
  return places;
}

void warn_of_predecessor(const cluster::Welcome& welcome, const NodeConfig& config) {
  for (const PeerAddress& member : welcome.members)
    if (member.host == config.host && member.port == config.peer_port)
      spdlog::warn(
          "msg=\"this node has joined as a new member at the address of an old one; if that "
          "member's disk was lost and the autopilot is off, run `ouro cluster lost` and `ouro "
          "cluster replace`\" node={} "
          "old_node={}",
          to_integer(welcome.node), to_integer(member.node));
}

}  // namespace

Bootstrapper::Bootstrapper(Parts parts)
    : parts_(parts),
      loop_(parts.world.control()),
      prober_(loop_, parts.config),
      voter_({*parts.storage.meta, record_, prober_, loop_.random(), parts.config}),
      timer_(loop_.clock().make_timer()) {}

Task<Result<cluster::Identity>> Bootstrapper::run() {
  if (const Status claimed = claim_directory(); !claimed) co_return claimed.error();
  if (founder_count(parts_.config) > 1 || parts_.config.bootstrap_expect > 0) {
    loop_.peers().serve(*this);
    const Status listening = co_await parts_.world.start_peers(unadmitted_identity);
    if (!listening) co_return listening.error();
  }
  Result<cluster::Identity> identity = co_await repeat_until_admitted();
  done_ = true;
  co_return identity;
}

// A directory that lost its meta/ has forgotten its votes, so it never keeps its old instance.
Status Bootstrapper::claim_directory() {
  const Result<bool> used = holds_replicas(*parts_.storage.data);
  if (!used) return used.error();
  const bool alone = parts_.config.founding && founder_count(parts_.config) == 1;
  if (*used && !alone)
    return Error{ErrorCode::denied,
                 "the directory has data/ from an earlier run, but no identity in meta/: start "
                 "with an empty --data-dir and --join, then replace the old node with this one "
                 "(ouro cluster replace)"};
  const auto stored = read_founding_record(*parts_.storage.meta);
  if (!stored) return stored.error();
  record_ = stored->value_or(FoundingRecord());
  if (record_.instance == 0) record_.instance = random_id(loop_.random());
  const std::uint64_t settings_hash = hash_founding_settings(parts_.config);
  if (record_.settings_hash != settings_hash)
    record_ = {record_.instance, settings_hash, {}, {}, {}, false, record_.admission_requested};
  if (Status written = write_founding_record(*parts_.storage.meta, record_); !written)
    return written;
  return cluster::write_claim(*parts_.storage.data, kv::clocks_table, record_.instance);
}

Status Bootstrapper::store_flag(bool FoundingRecord::*flag) {
  if (std::exchange(record_.*flag, true)) return {};
  return write_founding_record(*parts_.storage.meta, record_);
}

NodeDescription Bootstrapper::describe() const {
  const NodeConfig& config = parts_.config;
  cluster::Identity identity;
  identity.instance = record_.instance;
  NodeDescription self;
  self.phase = record_.cluster_seen ? NodePhase::joining : NodePhase::candidate;
  self.cluster = config.founding ? config.founding->cluster : 0;
  self.node = config.self;
  self.name = config.name;
  self.seat = {config.zone, config.weight};
  self.region = config.region;
  self.registration = registration_of(config, identity, parts_.run);
  self.settings_hash = record_.settings_hash;
  self.requires_all = config.require_all_founders || config.autopilot || !config.founding;
  return self;
}

Task<Message> Bootstrapper::answer(NodeId /*from*/, Message request, Instant /*deadline*/) {
  if (done_) co_return not_served();
  if (const Result<NodeDescription> sender = decode_probe(request)) co_return answer_probe(*sender);
  const Result<BallotRequest> ballot = decode_ballot(request);
  if (!ballot) co_return not_served();
  const Result<Vote> vote = voter_.vote(*ballot);
  co_return vote ? encode_vote(*vote) : not_served();
}

Message Bootstrapper::answer_probe(const NodeDescription& sender) {
  NodeDescription self = describe();
  const bool own_founding = record_.accepted && record_.accepted->founding_id == sender.founding;
  const bool relevant = sender.is_member() ? own_founding || sender.cluster == self.cluster
                                           : sender.settings_hash == self.settings_hash;
  if (relevant && sender.registration.run != parts_.run) {
    if (callers_.size() < callers_max) add_address(callers_, address_of(sender));
    if (own_founding && !record_.cluster_seen) {
      woken_ = true;
      timer_->wake();
    }
  }
  return encode_report(make_report(std::move(self), nullptr, sender));
}

Task<Result<cluster::Identity>> Bootstrapper::repeat_until_admitted() {
  const bool founder = founder_count(parts_.config) > 0;
  while (!parts_.closing) {
    Outcome outcome;
    if (founder) {
      outcome = co_await try_founding();
    } else {
      std::vector<Seed> seeds = co_await prober_.resolve_seeds();
      outcome = co_await try_joining(std::move(seeds));
    }
    if (!outcome) co_return outcome.error();
    if (const std::optional<cluster::Identity>& identity = *outcome) co_return *identity;
    const Duration interval = founder ? founder_poll_interval : joiner_poll_interval;
    const Duration jitter(loop_.random().below(founder_poll_interval.count()));
    if (!woken_) co_await timer_->wait_until(loop_.clock().now() + interval + jitter);
    woken_ = false;
  }
  co_return Error{ErrorCode::closed, "the node shut down before it became a member"};
}

Task<Bootstrapper::Outcome> Bootstrapper::try_founding() {
  const NodeConfig& config = parts_.config;
  std::vector<Seed> addresses = co_await prober_.resolve_seeds();
  add_founder_addresses(addresses, config);
  for (const Seed& caller : callers_) add_address(addresses, caller);
  const Instant deadline = loop_.clock().now() + probe_timeout_;
  const std::vector<PeerReport> reports =
      co_await prober_.probe(std::move(addresses), describe(), probe_timeout_);
  if (const auto bans = prober_.take_bans(); !bans.empty()) co_return bans.front().error;
  FoundingStep step = next_founding_step(config, describe(), record_, reports);
  if (step.cluster_seen)
    if (const Status stored = store_flag(&FoundingRecord::cluster_seen); !stored)
      co_return stored.error();
  if (step.action != FoundingStep::Action::propose) turns_begin_.reset();

  switch (step.action) {
    case FoundingStep::Action::wait:
      // Each probe has a connection of its own, so a slow peer would time out in every round.
      if (loop_.clock().now() >= deadline)
        probe_timeout_ = std::min(2 * probe_timeout_, stranger_time_max);
      if (const std::string failures = prober_.failures().text(); !failures.empty())
        step.reason += ". No response from " + failures;
      log_waiting(step.reason);
      break;
    case FoundingStep::Action::stop:
      co_return Error{ErrorCode::denied, std::move(step.reason)};
    case FoundingStep::Action::propose:
      co_return co_await try_proposing(std::move(step));
    case FoundingStep::Action::request_entry:
      co_return co_await try_late_entry(std::move(step.peers));
    case FoundingStep::Action::join:
      co_return co_await try_joining(places_of(step.peers));
    case FoundingStep::Action::enter:
    case FoundingStep::Action::follow_file: {
      const PeerReport& member = step.peers.front();
      const NodeId node = member.record ? member.record->node : config.self;
      co_return admit(new_identity(member, node), member.members);
    }
  }
  co_return Outcome();
}

Task<Bootstrapper::Outcome> Bootstrapper::try_proposing(FoundingStep step) {
  const Instant now = loop_.clock().now();
  const Instant since = turns_begin_.value_or(now);
  turns_begin_ = since;
  const auto rank = std::ranges::count_if(step.peers, [this](const PeerReport& report) {
    return report.peer.registration.instance < record_.instance;
  });
  const bool all_present = step.peers.size() + 1 == founder_count(parts_.config);
  const Duration delay =
      std::min(rank, proposer_rank_max) * proposer_spacing_ + (all_present ? 0s : majority_delay);
  if (now < since + delay) co_return Outcome();

  const bool alone = step.peers.empty();
  const Result<bool> chosen = co_await voter_.propose(describe(), std::move(step));
  if (!chosen && (alone || chosen.error().code != ErrorCode::invalid_argument))
    co_return chosen.error();
  if (!chosen || !*chosen) {
    // Founders that retry at once can preempt each other indefinitely, so they take turns again.
    const Instant failed = loop_.clock().now();
    turns_begin_ = failed;
    proposer_spacing_ = std::clamp<Duration>(round_trips_per_turn * (failed - now),
                                             proposer_spacing_, proposer_spacing_max);
    log_waiting(chosen ? "the initial members have not agreed yet" : chosen.error().message);
    co_return Outcome();
  }
  const std::optional<NodeId> node = record_.accepted_as();
  if (!node || !record_.accepted) {
    log_waiting(
        "the cluster was bootstrapped without this directory: start the other initial members, or "
        "empty the data directories of all initial members to bootstrap a new cluster");
    co_return Outcome();
  }
  const cluster::Founding& founding = *record_.accepted;
  spdlog::info(
      "msg=\"cluster bootstrapped\" cluster={:016x} founding={:016x} feature_level={} nodes={}",
      founding.cluster, founding.founding_id, founding.feature_level, founding.founders.size());
  PeerReport founded;
  founded.peer.cluster = founding.cluster;
  founded.peer.founding = founding.founding_id;
  founded.hash_seed = founding.hash_seed;
  for (const cluster::Founder& founder : founding.founders)
    founded.members.push_back({founder.id, founder.member.host, founder.member.peer_port});
  co_return admit(new_identity(founded, *node), founded.members);
}

// The node connects under its id, because only members may register. It still answers nothing but
// probes, so it cannot vote.
Task<Bootstrapper::Outcome> Bootstrapper::try_late_entry(std::vector<PeerReport> members) {
  if (const Status stored = store_flag(&FoundingRecord::admission_requested); !stored)
    co_return stored.error();
  const Result<cluster::Identity> identity = new_identity(members.front(), parts_.config.self);
  if (!identity) co_return identity.error();
  const Status named = co_await parts_.world.start_peers(peer_identity_of(*identity));
  if (!named) co_return named.error();
  std::vector<PeerAddress> relays;
  relays.reserve(members.size());
  for (const PeerReport& member : members)
    relays.push_back({member.peer.node, member.place.host, member.place.port});
  loop_.peers().set_addresses(relays);
  const Status registered =
      co_await register_through(loop_, std::move(relays), parts_.config, *identity, parts_.run);
  if (registered) co_return admit(identity, members.front().members);
  const Error& error = registered.error();
  if (error.code == ErrorCode::denied)
    co_return Error{error.code, error.message + " (ouro cluster replace)"};
  if (is_refusal(error.code)) co_return error;
  log_waiting("the cluster exists and has not admitted this initial member yet: " + error.message);
  co_return Outcome();
}

Task<Bootstrapper::Outcome> Bootstrapper::try_joining(std::vector<Seed> members) {
  if (const Status stored = store_flag(&FoundingRecord::admission_requested); !stored)
    co_return stored.error();
  Result<cluster::Identity> identity = new_identity(PeerReport(), NodeId{});
  if (!identity) co_return identity.error();
  const Result<cluster::Welcome> welcome =
      co_await join_through(loop_, std::move(members), parts_.config, *identity, parts_.run);
  if (welcome) {
    identity->cluster = welcome->cluster;
    identity->founding = welcome->founding;
    identity->hash_seed = welcome->hash_seed;
    identity->node = welcome->node;
    warn_of_predecessor(*welcome, parts_.config);
    co_return admit(identity, welcome->members);
  }
  const Error& error = welcome.error();
  if (is_refusal(error.code)) co_return error;
  if (error.code == ErrorCode::busy) {
    log_waiting(error.message);
    co_return Outcome();
  }
  // A member that has received the request holds it until there is a leader.
  const bool member_exists = record_.cluster_seen || error.code == ErrorCode::timeout;
  const char* const advice =
      member_exists
          ? ". The cluster may have no metadata leader: start a majority of its voters, "
            "or, if they are lost, see `ouro cluster recover --help`"
          : ". Check that --join names a peer port, not an HTTP port. If no cluster exists "
            "yet, bootstrap a cluster: start all of its N nodes with --bootstrap-expect "
            "N, or one of them without --join";
  log_waiting("no member has admitted this node: " + error.message + advice);
  co_return Outcome();
}

// The cluster may register this run before the identity is stored, so its boot number is durable
// first and is never used again.
Result<cluster::Identity> Bootstrapper::new_identity(const PeerReport& member, NodeId node) {
  if (boot_ == 0) {
    const Result<Boot> boot = cluster::begin_joining(*parts_.storage.meta, system_table);
    if (!boot) return boot.error();
    boot_ = *boot;
  }
  cluster::Identity identity;
  identity.cluster = member.peer.cluster;
  identity.founding = member.peer.founding;
  identity.hash_seed = member.hash_seed;
  identity.node = node;
  identity.instance = record_.instance;
  identity.boot = boot_;
  return identity;
}

Bootstrapper::Outcome Bootstrapper::admit(const Result<cluster::Identity>& identity,
                                          const std::vector<PeerAddress>& members) {
  if (!identity) return identity.error();
  std::vector<cluster::Contact> contacts;
  for (const PeerAddress& member : members)
    if (member.node != identity->node) contacts.push_back({member.node, member.host, member.port});
  engine::Db& meta = *parts_.storage.meta;
  if (const Status written = write_contacts(meta, system_table, contacts); !written)
    return written.error();
  if (const Status written = write_identity(meta, system_table, *identity); !written)
    return written.error();
  return std::optional(*identity);
}

void Bootstrapper::log_waiting(const std::string& reason) {
  const Instant now = loop_.clock().now();
  if (reason == logged_reason_ && now < logged_at_ + waiting_log_interval) return;
  logged_reason_ = reason;
  logged_at_ = now;
  spdlog::warn("msg=\"waiting to bootstrap or join a cluster\" why={:?}", reason);
}

}  // namespace ouro::node
