#include "node/bootstrap/probe.hpp"

#include "base/address_text.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/shared_fields.hpp"

#include <algorithm>
#include <utility>

namespace ouro::node {

void fields(auto& io, Seed& v) { io(at_most(v.host, cluster::StateLimits::host_bytes), v.port); }
void fields(auto& io, NodeDescription& v) {
  io(at_most(v.phase, NodePhase::registered), fixed_width(v.cluster), fixed_width(v.founding),
     v.node, at_most(v.name, cluster::StateLimits::name_bytes), v.seat, v.registration, v.uptime_ms,
     fixed_width(v.settings_hash), v.requires_all);
}
/// The optional fields that end a probe or report in a cluster with regions. They start with a tag,
/// because other trailing bytes are ignored.
void region_fields(auto& io, bool present, auto& region, auto&... rest) {
  constexpr std::uint8_t region_tag = 'r';
  if (!io.trailing(present)) return;
  std::uint8_t tag = region_tag;
  io(tag);
  if (tag == region_tag) io(at_most(region, cluster::StateLimits::name_bytes), rest...);
}
void fields(auto& io, MemberRecord& v) {
  io(v.node, at_most(v.fate, MemberFate::removed), v.has_directory, v.same_directory,
     fixed_width(v.run), v.boot, v.address);
}
void fields(auto& io, PeerReport& v) {
  const auto address = [&io](auto& peer) {
    io(peer.node, at_most(peer.host, cluster::StateLimits::host_bytes), peer.port);
  };
  io(v.peer, fixed_width(v.hash_seed), v.epoch, v.unused, v.record,
     sequence_of(v.members, cluster::StateLimits::members, address), v.other_run);
  const bool has_autopilot = v.autopilot || v.rejoin != cluster::Rejoin::never;
  const bool has_losses = has_autopilot || !v.losses.empty();
  region_fields(io, v.durable_metadata || !v.peer.region.empty() || has_losses, v.peer.region,
                v.durable_metadata);
  constexpr std::uint8_t losses_tag = 'l';
  if (!io.trailing(has_losses)) return;
  std::uint8_t tag = losses_tag;
  io(tag);
  if (tag == losses_tag) io(at_most(v.losses, cluster::StateLimits::losses));
  constexpr std::uint8_t autopilot_tag = 'a';
  if (tag != losses_tag || !io.trailing(has_autopilot)) return;
  tag = autopilot_tag;
  io(tag);
  if (tag == autopilot_tag) io(v.autopilot, at_most(v.rejoin, cluster::Rejoin::keep_data));
}

namespace {

// Addresses end up in log lines and are dialled.
bool has_valid_address(const NodeDescription& node) {
  const cluster::Registration& own = node.registration;
  return cluster::check_address(own.host, own.http_port, own.peer_port).has_value();
}

std::optional<NodeId> find_sender(const cluster::State& state, const NodeDescription& sender) {
  if (const std::uint64_t instance = sender.registration.instance; instance != 0) {
    if (const auto node = member_with_instance(state, instance)) return node;
    for (const auto& [node, removed] : state.removed)
      if (removed.instance == instance) return node;
  }
  if (sender.node == NodeId{}) return member_named(state, sender.name);
  if (sender.cluster != state.cluster) return std::nullopt;
  return sender.node;
}

std::optional<MemberRecord> record_of(const cluster::State& state, const NodeDescription& sender) {
  const std::optional<NodeId> node = find_sender(state, sender);
  if (!node) return std::nullopt;
  MemberRecord record;
  record.node = *node;
  std::uint64_t instance = 0;
  if (const cluster::Member* const known = member(state, *node)) {
    instance = known->instance;
    record.fate = known->lost ? MemberFate::lost : MemberFate::present;
    record.run = known->run;
    record.boot = known->boot;
    record.address = {known->host, known->peer_port};
  } else if (const auto removed = state.removed.find(*node); removed != state.removed.end()) {
    instance = removed->second.instance;
    record.fate = MemberFate::removed;
  } else {
    return std::nullopt;
  }
  record.has_directory = instance != 0;
  record.same_directory = instance != 0 && instance == sender.registration.instance;
  return record;
}

}  // namespace

PeerReport make_report(NodeDescription self, const cluster::State* state,
                       const NodeDescription& sender) {
  PeerReport report;
  report.peer = std::move(self);
  if (report.peer.is_member()) report.peer.registration.instance = 0;
  if (state == nullptr) return report;
  report.hash_seed = state->hash_seed;
  report.epoch = state->epoch;
  report.unused = state->epoch == 1 && state->founding_id == 0;
  report.record = record_of(*state, sender);
  report.autopilot = state->autopilot.enabled;
  if (report.record && report.record->same_directory)
    report.rejoin = rejoin_of(*state, report.record->node);
  for (const cluster::Loss& loss : state->losses) report.losses.push_back(loss.id);
  for (const auto& [node, member] : state->members)
    if (!member.lost) report.members.push_back({node, member.host, member.peer_port});
  return report;
}

Message encode_probe(const NodeDescription& sender) {
  const auto region = [&sender](auto& io) -> void {
    region_fields(io, !sender.region.empty(), sender.region);
  };
  return make_message(BootstrapMessage::probe, encode_fields(sender, region));
}

Message encode_report(const PeerReport& report) {
  return make_message(BootstrapMessage::report, encode_fields(report));
}

Result<NodeDescription> decode_probe(const Message& message) {
  NodeDescription sender;
  const auto region = [&sender](auto& io) -> void { region_fields(io, true, sender.region); };
  if (!has_kind(message, BootstrapMessage::probe) ||
      !decode_fields<Syntax::extensible>(message.meta, sender, region) ||
      !has_valid_address(sender))
    return Error{ErrorCode::corruption, "malformed probe"};
  return sender;
}

Result<PeerReport> decode_report(const Message& message) {
  PeerReport report;
  if (!has_kind(message, BootstrapMessage::report) ||
      !decode_fields<Syntax::extensible>(message.meta, report) || !has_valid_address(report.peer))
    return Error{ErrorCode::corruption, "malformed response to a probe"};
  return report;
}

std::string address_text(const Seed& address) {
  return ouro::address_text(address.host, address.port);
}

Seed address_of(const NodeDescription& node) {
  return {node.registration.host, node.registration.peer_port};
}

void add_address(std::vector<Seed>& addresses, const Seed& address) {
  if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
}

}  // namespace ouro::node
