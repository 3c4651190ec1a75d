#include "node/recovery.hpp"

#include "base/feature.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/counter_slots.hpp"
#include "cluster/state/state_codec.hpp"
#include "node/repaired_meta.hpp"
#include "node/storage.hpp"
#include "node/strong/disk_trust.hpp"
#include "raft/storage.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

/// More starts than a node has between the first and the last copy of one backup. Matters at
/// feature level 1 only, where boot numbers do not follow the clock.
constexpr Boot boots_after_backup = 256;

// What the node would have applied if all of its log were committed.
Result<std::optional<cluster::State>> replay(engine::Db& meta) {
  std::optional<cluster::State> state;
  auto stored = raft::Storage(meta, raft_table).load();
  if (!stored) return stored.error();
  if (!*stored || (*stored)->snapshot.index == 0) return state;
  Result<cluster::State> begun = cluster::decode_state((*stored)->snapshot.state);
  if (!begun) return begun.error();
  for (const raft::Entry& entry : (*stored)->entries) {
    if (entry.kind != raft::EntryKind::command || entry.index <= (*stored)->snapshot.index)
      continue;
    const Result<cluster::Command> command = cluster::decode_command(entry.data);
    if (!command) return command.error();
    // A refusal is an outcome like others: the state is as before.
    static_cast<void>(cluster::apply(*begun, *command));
  }
  state = std::move(*begun);
  return state;
}

Status is_still_member(const Standing& standing) {
  if (!standing.state) return {};
  const cluster::Member* const own = member(*standing.state, standing.identity.node);
  if (own != nullptr && !own->lost) return {};
  return Error{ErrorCode::denied,
               "this node was removed or declared lost and is no longer part of the cluster"};
}

}  // namespace

std::vector<cluster::Contact> contacts_of(const Standing& standing) {
  std::vector<cluster::Contact> contacts;
  for (const auto& [id, member] : standing.state->members)
    if (id != standing.identity.node && !member.lost)
      contacts.push_back({id, member.host, member.peer_port});
  return contacts;
}

std::string slot_retirement(const Standing& standing, std::uint64_t random) {
  if (!standing.state || !supports(standing.state->feature_level, Feature::bucket_types)) return {};
  return cluster::encode_command({cluster::RetireSlots{cluster::random_first_slot(random)}, {}});
}

Result<Standing> look(engine::Db& meta) {
  Standing standing;
  const auto identity = cluster::read_identity(meta, system_table);
  if (!identity) return identity.error();
  if (!*identity)
    return Error{ErrorCode::not_found,
                 "the directory does not belong to a node: it was never started"};
  standing.identity = **identity;
  const Result<raft::Survey> log = raft::survey(meta, raft_table);
  if (!log && log.error().code != ErrorCode::not_found) return log.error();
  if (log) standing.log = *log;
  auto state = replay(meta);
  if (!state) return state.error();
  standing.state = std::move(*state);
  return standing;
}

Status may_take_over(const Standing& standing, bool from_backup) {
  if (const Status member = is_still_member(standing); !member) return member;
  const raft::Configuration& now = standing.log.configuration;
  const NodeId self = standing.identity.node;
  if (!standing.state || !now.is_member(self))
    return Error{ErrorCode::not_found,
                 "this node has no metadata log to recover from: choose another survivor"};
  if (!from_backup && !now.is_joint() && now.voters == std::vector<NodeId>{self})
    return Error{ErrorCode::denied,
                 "nothing to do: this node is already the only voter, so start it"};
  return {};
}

Status may_wait_for(const Standing& standing, const Takeover& leader, bool accept_log_loss) {
  if (const Status member = is_still_member(standing); !member) return member;
  const raft::Survey& log = standing.log;
  if (log.group == leader.group)
    return Error{ErrorCode::denied,
                 "nothing to do: this node already belongs to that group, so start it"};
  if (accept_log_loss) return {};
  if (std::pair(log.last_term, log.last) <= std::pair(leader.last_term, leader.last)) return {};
  return Error{ErrorCode::stale_epoch,
               "this node's log is more recent than that of the chosen leader: make this node the "
               "leader instead, or its newer entries are lost"};
}

Result<Takeover> take_over(engine::Db& meta, raft::GroupId group, bool from_backup) {
  const Result<Standing> before = look(meta);
  if (!before) return before.error();
  if (const Status may = may_take_over(*before, from_backup); !may) return may.error();
  raft::ForcedMembers forced;
  forced.self = before->identity.node;
  forced.others = before->log.configuration.members();
  std::erase(forced.others, forced.self);
  forced.group = group;
  forced.dry_run = false;
  forced.command = slot_retirement(*before, group);
  // First: a node that was repaired before would else give this log up when it starts.
  if (const Status noted = note_new_group(meta, group); !noted) return noted.error();
  const auto done = raft::force_members(meta, raft_table, forced);
  if (!done) return done.error();
  return Takeover{group, before->log.last_term, before->log.last};
}

Status wait_for(engine::Db& meta, const Takeover& leader, bool accept_log_loss) {
  const Result<Standing> before = look(meta);
  if (!before) return before.error();
  if (const Status may = may_wait_for(*before, leader, accept_log_loss); !may) return may;
  // First: without the log nothing else tells where the others are.
  if (before->state) {
    const Status noted = write_contacts(meta, system_table, contacts_of(*before));
    if (!noted) return noted;
  }
  if (const Status noted = note_new_group(meta, leader.group); !noted) return noted;
  return raft::forget_log(meta, raft_table, leader.group);
}

Status accept_backup(engine::Db& meta) {
  if (const Status noted = record_disk_doubt(meta, DiskDoubt::restored); !noted) return noted;
  const Status skipped = cluster::skip_runs(meta, system_table, boots_after_backup);
  return skipped ? cluster::forget_refusal(meta, system_table) : skipped;
}

}  // namespace ouro::node
