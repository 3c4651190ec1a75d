#include "node/standing_faults.hpp"

#include "api/monitoring/overview/reported_fault.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/node_keys.hpp"
#include "node/control.hpp"
#include "node/loop_services.hpp"
#include "node/storage.hpp"
#include "node/strong/strong_database.hpp"
#include "security/access_control.hpp"
#include "security/token.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

using Conditions = std::vector<Condition>;

void check_peer_key(const SetupSigns& signs, Conditions& found) {
  for (const auto& [node, key] : signs.state.node_keys) {
    if (node == signs.self || key != signs.peer_key) continue;
    if (std::ranges::count(other_key_users(signs.state, node), signs.self) > 0) continue;
    const cluster::Member* const owner = cluster::member(signs.state, node);
    found.push_back({{.code = "peer_key_rejected",
                      .text = fmt::format("uses the TLS key of {}, so other nodes reject its new "
                                          "connections: give it a key of its own, and restart no "
                                          "node until then",
                                          owner != nullptr ? owner->name : "a removed node"),
                      .fix = "ouro security node NAME --host HOST"}});
  }
}

void check_admin_tokens(const SetupSigns& signs, Conditions& found) {
  if (signs.access.mode == security::AuthMode::off) return;
  const cluster::AccessState& access = signs.state.access;
  const std::optional<security::TokenDigest> own =
      security::parse_admin_token(signs.access.admin_token);
  if (own && std::ranges::find(access.enrolled, own->id) == access.enrolled.end())
    found.push_back({{.code = "admin_token_not_enrolled",
                      .text = "cannot enroll the token in its admin_token_file, so that token "
                              "does not work: its log has the reason",
                      .fix = "ouro node logs --level warn"},
                     Condition::Report::if_lasting});
  const auto valid = std::ranges::count_if(
      access.enrolled, [&access](const std::string& id) { return access.tokens.contains(id); });
  if (valid > 1)
    found.push_back({{.code = "admin_tokens_differ",
                      .text = fmt::format("{}{} different admin tokens were enrolled from "
                                          "admin_token_file and are valid: revoke all but one",
                                          api::about_another_node, valid),
                      .fix = "ouro token list",
                      .advisory = true}});
}

// A later `ouro cluster weight` is deliberate, so only what differed at the start is reported.
void check_overruled_settings(const SetupSigns& signs, Conditions& found) {
  const cluster::Member* const own = cluster::member(signs.state, signs.self);
  if (own == nullptr || signs.state.autopilot.out.contains(signs.self)) return;
  const auto ignored = [&found](std::string_view setting, const auto& configured, const auto& is,
                                std::string fix) {
    found.push_back({{.code = "setting_ignored",
                      .text = fmt::format("ignores its setting {} = {}, because the cluster has "
                                          "{}: change the cluster, or correct the setting and "
                                          "restart the node",
                                          setting, configured, is),
                      .fix = std::move(fix),
                      .advisory = true},
                     Condition::Report::if_since_start});
  };
  const auto staging = [own](const char* command, const std::string& value) {
    return shell_command(with_operands({"ouro", "cluster", command}, {own->name, value}));
  };
  const NodeConfig& wish = signs.config;
  const bool is_named = !wish.name.empty() && (wish.name != lone_node_name || !wish.seeds.empty());
  if (is_named && wish.name != own->name)
    ignored("name", wish.name, own->name,
            shell_command(with_operands({"ouro", "node", "config"}, {own->name})));
  const cluster::Seat* const seat = cluster::seat(signs.state, signs.self);
  if (seat == nullptr) return;
  const cluster::Seat usual;
  if (wish.zone != usual.zone && wish.zone != seat->zone)
    ignored("zone", wish.zone, seat->zone.empty() ? "none" : seat->zone,
            staging("zone", wish.zone));
  if (wish.weight != usual.weight && wish.weight != seat->weight)
    ignored("weight", wish.weight, seat->weight, staging("weight", std::to_string(wish.weight)));
}

// Left in place, they would apply to a later upgrade, and to whichever member has the name by then.
void check_upgrade_options(const SetupSigns& signs, Conditions& found) {
  if (signs.config.upgrade.without.empty() && !signs.config.upgrade.accept_data_loss) return;
  found.push_back({{.code = "setting_ignored",
                    .text = "ignores upgrade_without and accept_data_loss, because the upgrade has "
                            "ended: remove them and restart the node",
                    .fix = "ouro node config",
                    .advisory = true}});
}

void check_lone_founder(const SetupSigns& signs, Conditions& found) {
  if (signs.state.next_node != NodeId(2)) return;  // others have joined
  if (!signs.config.seeds.empty() && signs.config.bootstrap_expect == 0)
    found.push_back({{.code = "join_ignored",
                      .text = "ignores --join, because its data directory holds a cluster of one "
                              "node: start it with an empty --data-dir to join, or without --join",
                      .fix = "ouro serve --data-dir EMPTY_DIR --join HOST:PORT",
                      .advisory = true}});
  if (signs.turns_away_members)
    found.push_back({{.code = "address_claimed",
                      .text = "is a cluster of its own, but another cluster expects a member at "
                              "its address: join that cluster with an empty --data-dir, or declare "
                              "the member lost there",
                      .fix = "ouro serve --data-dir EMPTY_DIR --join HOST:PORT",
                      .advisory = true},
                     Condition::Report::if_lasting});
}

// Whatever replaces machines in turn destroys the next disk as soon as this node is ready.
void check_replacement(const SetupSigns& signs, Conditions& found) {
  const cluster::State& state = signs.state;
  const auto owns_arcs = [&state](NodeId node) {
    const auto seated = state.table.seats.find(node);
    return seated != state.table.seats.end() && seated->second.weight > 0;
  };
  for (const auto& [node, out] : state.autopilot.out) {
    if (successor_of(state, node) != signs.self) continue;
    if (owns_arcs(node) ? owns_arcs(signs.self) : std::ranges::count(signs.voters, node) == 0)
      continue;
    found.push_back(
        {{.code = "replacing",
          .text = fmt::format("has not finished replacing {}: stop no other node until it is ready",
                              state.members.at(node).name),
          .fix = "ouro cluster autopilot",
          .blocks_serving = true,
          .advisory = true}});
    return;
  }
}

/// That of `data`, unless only the database of strong buckets lacks memory. Its figures are scaled
/// to the node's memory, of which it gets a share.
engine::IndexMemory scarcest_index_memory(const Storage& storage, const NodeConfig& config) {
  engine::IndexMemory memory = engine::index_memory(*storage.data);
  const engine::Db* const shards = storage.database("strong");
  if (shards == nullptr || memory.needed_bytes > memory.capacity_bytes) return memory;
  memory = engine::index_memory(*shards);
  const StrongMemory share = plan_strong_memory(config.memory_bytes, database_use(storage, config));
  const std::size_t percent = 100 * config.memory_bytes / share.engine;
  memory.needed_bytes = memory.needed_bytes * percent / 100;
  memory.capacity_bytes = memory.capacity_bytes * percent / 100;
  return memory;
}

}  // namespace

std::vector<Condition> setup_conditions(const SetupSigns& signs) {
  Conditions found;
  check_peer_key(signs, found);
  check_admin_tokens(signs, found);
  check_overruled_settings(signs, found);
  check_upgrade_options(signs, found);
  check_lone_founder(signs, found);
  check_replacement(signs, found);
  return found;
}

std::optional<Condition> memory_condition(const engine::IndexMemory& indexes,
                                          std::size_t memory_bytes) {
  if (indexes.needed_bytes <= indexes.capacity_bytes) return std::nullopt;
  // Rounded, so that the advice leaves room to grow and does not change with every flush.
  const std::size_t missing = indexes.needed_bytes - indexes.capacity_bytes;
  const std::size_t advised_mib = std::bit_ceil(((memory_bytes + 2 * missing) >> 20) + 1);
  return Condition{{.code = "memory_low",
                    .text = fmt::format(
                        "has too little memory for the indexes and filters of its data, so reads "
                        "and writes wait for the disk more often: restart it with memory_mib "
                        "= {}, or add nodes",
                        advised_mib),
                    .fix = "ouro node config"},
                   Condition::Report::if_lasting};
}

std::vector<Condition> standing_conditions(
    const Control& control, const NodeConfig& config, const Storage& storage,
    const security::AccessControl& access,
    const std::vector<std::unique_ptr<LoopServices>>& loops) {
  const std::shared_ptr<const cluster::State> state = control.metadata().state();
  const security::AccessSettings settings = *access.settings();
  const raft::GroupStatus log = control.metadata().group().status();
  const raft::Configuration& group = log.configuration;
  std::vector<NodeId> voters(group.voters.begin(), group.voters.end());
  voters.insert(voters.end(), group.outgoing.begin(), group.outgoing.end());
  Conditions found = setup_conditions({*state, control.self(), config, settings, control.peer_key(),
                                       control.turns_away_members(), std::move(voters)});
  if (std::optional<Condition> low =
          memory_condition(scarcest_index_memory(storage, config), config.memory_bytes))
    found.push_back(std::move(*low));
  if (log.rejected_snapshot)
    found.push_back(
        {{.code = "metadata_snapshot_unreadable",
          .text = fmt::format("cannot compact its metadata or catch up from a snapshot ({}): "
                              "report this fault, and keep the node's data directory",
                              log.problem),
          .fix = "ouro node logs --level warn"}});
  if (const std::optional<Seed>& other = control.monitor().second_cluster())
    found.push_back(
        {{.code = "second_cluster",
          .text = fmt::format("has found a second cluster at {}: each side of a cut has "
                              "declared the other lost, and they cannot merge. Choose "
                              "one, export what you need from the other, and stop it",
                              address_text(*other)),
          .fix = "ouro cluster status"}});
  if (config.faults)
    for (api::NodeFault& fault : config.faults()) found.push_back({std::move(fault)});
  for (const auto& services : loops)
    for (api::NodeFault& fault : services->data_faults.current()) {
      const auto is_same = [&fault](const Condition& known) { return known.fault == fault; };
      if (std::ranges::none_of(found, is_same)) found.push_back({std::move(fault)});
    }
  return found;
}

}  // namespace ouro::node
