#include "actions.hpp"

namespace ouro::replication_model {
namespace {

using Actions = std::vector<Action>;

void add_write_variants(const Config& config, const State& state, WriteRequest request,
                        Actions& actions) {
  const auto add = [&] { actions.push_back({.request = request}); };
  for (const Byte node : state.owners().first(config.bounds.coordinators)) {
    request.node = node;
    request.hint_target = absent;
    add();
    for (const Byte target : state.writers()) {
      request.hint_target = target;
      if (target != node) add();
    }
  }
  if (!config.bounds.fallback_coordinates || state.phase == Phase::after) return;
  request.node = fallback;
  request.hint_target = absent;
  for (const std::array<Byte, 2> owners : {std::array<Byte, 2>{0, 1}, {0, 2}, {1, 2}}) {
    request.consulted = owners;
    add();
  }
}

void add_writes(const Config& config, const State& state, Actions& actions) {
  for (Byte key = 0; key < static_cast<Byte>(config.bounds.keys); ++key)
    for (const bool is_delete : {false, true})
      for (const bool with_context : {false, true})
        add_write_variants(config, state,
                           {.key = key, .is_delete = is_delete, .with_context = with_context},
                           actions);
}

/// Adds an action for each writer whose memory differs from its disk.
void add_for_unsynced(const State& state, ActionKind kind, Actions& actions) {
  for (const Byte node : state.writers())
    if (state.memory[node] != state.disk[node]) actions.push_back({kind, node});
}

void add_reads(const Config& config, const State& state, Actions& actions) {
  for (Byte key = 0; key < static_cast<Byte>(config.bounds.keys); ++key)
    for (const Byte first : state.owners())
      for (const Byte second : state.owners())
        if (first < second) actions.push_back({ActionKind::read, first, second, key});
}

void add_pulls(const Config& config, const State& state, Actions& actions) {
  const int single_keys = config.bounds.keys > 1 ? config.bounds.keys : 0;
  for (const Byte node : state.writers())
    for (const Byte source : state.writers()) {
      if (node == source || source == joiner) continue;
      actions.push_back({ActionKind::pull, node, source});
      for (int key = 0; key < single_keys; ++key)
        actions.push_back({ActionKind::pull, node, source, static_cast<Byte>(key)});
    }
}

void add_collections(const Config& config, State& state, Actions& actions) {
  const Protocol protocol(config, state);
  for (const Byte node : state.owners())
    for (Byte key = 0; key < static_cast<Byte>(config.bounds.keys); ++key)
      if (protocol.can_collect(node, key)) actions.push_back({ActionKind::collect, node, 0, key});
  if (config.deletes == Deletes::tombstones_until_no_frames && state.frame_count > 0)
    actions.push_back({ActionKind::drain_network});
}

void add_closing(const Config& config, State& state, Actions& actions) {
  const Protocol protocol(config, state);
  const Byte last = config.has_joiner() ? joiner : fallback;
  if (config.flaw != Flaw::close_without_seal)
    for (Byte node = 0; node <= last; ++node)
      if (!has(state.sealed, node)) actions.push_back({ActionKind::seal, node});
  for (const Byte node : state.writers())
    if (protocol.can_close(node)) actions.push_back({ActionKind::close, node});
}

void add_topology(const Config& config, const State& state, Actions& actions) {
  if (state.phase != Phase::after)
    actions.push_back({ActionKind::next_phase});
  else if (config.topology == Topology::late_handover && state.pulls < config.bounds.pulls)
    for (const Byte node : state.owners()) actions.push_back({ActionKind::pull, node, leaver});
}

bool enter_next_phase(const Config& config, State& state) {
  if (state.phase == Phase::before) {
    state.phase = Phase::write_both;
    return true;
  }
  if (!config.forced() && !covers(state.disk[joiner].effects, state.disk[leaver].effects))
    return false;
  state.phase = Phase::after;
  Protocol(config, state).end_boot();
  return true;
}

Outcome done_if(bool enabled) { return enabled ? Outcome::done : Outcome::disabled; }

}  // namespace

std::vector<Action> candidate_actions(const Config& config, State state) {
  Actions actions;
  for (Byte index = 0; index < state.frame_count; ++index)
    if (!state.removed(state.network[index].to)) actions.push_back({ActionKind::deliver, index});
  add_for_unsynced(state, ActionKind::sync, actions);
  if (state.hints != state.durable_hints) actions.push_back({ActionKind::sync, fallback});
  add_writes(config, state, actions);
  if (state.crashes < config.bounds.crashes) {
    add_for_unsynced(state, ActionKind::crash, actions);
    if (config.merges_hints() ? state.hints != state.durable_hints
                              : state.hints.count != state.durable_hints.count)
      actions.push_back({ActionKind::crash, fallback});
  }
  if (state.write_count > 0 && state.reads < config.bounds.reads) add_reads(config, state, actions);
  if (state.write_count > 0 && state.pulls < config.bounds.pulls) add_pulls(config, state, actions);
  for (Byte index = 0; index < state.hints.count; ++index) {
    actions.push_back({ActionKind::send_hint, index});
    actions.push_back({ActionKind::drop_hint, index});
  }
  if (!config.arc_clocks()) add_collections(config, state, actions);
  if (config.close_boots && state.boot_has_ended) add_closing(config, state, actions);
  if (config.has_joiner()) add_topology(config, state, actions);
  return actions;
}

Outcome apply(const Config& config, State& state, const Action& action) {
  Protocol protocol(config, state);
  switch (action.kind) {
    case ActionKind::write:
      return protocol.coordinate(action.request);
    case ActionKind::deliver:
      protocol.deliver(state.network[action.subject]);
      break;
    case ActionKind::sync:
      protocol.sync(action.subject);
      break;
    case ActionKind::crash:
      ++state.crashes;
      protocol.crash(action.subject);
      break;
    case ActionKind::read:
      ++state.reads;
      return done_if(protocol.read(action.key, {action.subject, action.peer}));
    case ActionKind::pull: {
      ++state.pulls;
      const auto reply = protocol.pull_reply(action.subject, action.peer, action.key);
      return done_if(!reply || protocol.send(*reply));
    }
    case ActionKind::send_hint:
      return done_if(protocol.send(protocol.hint_frame(action.subject)));
    case ActionKind::drop_hint:
      if (!protocol.is_delivered(action.subject)) return Outcome::disabled;
      protocol.drop_hint(action.subject);
      break;
    case ActionKind::collect:
      protocol.collect(action.subject, action.key);
      break;
    case ActionKind::drain_network:
      state.frame_count = 0;
      break;
    case ActionKind::seal:
      protocol.seal(action.subject);
      break;
    case ActionKind::close:
      protocol.close(action.subject);
      break;
    case ActionKind::next_phase:
      return done_if(enter_next_phase(config, state));
  }
  return Outcome::done;
}

}  // namespace ouro::replication_model
