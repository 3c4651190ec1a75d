#include "raft/recovery.hpp"

#include "raft/format.hpp"
#include "raft/log.hpp"
#include "raft/storage.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ouro::raft {
namespace {

Result<Stored> load(Storage& storage) {
  auto loaded = storage.load();
  if (!loaded) return loaded.error();
  if (!*loaded)
    return Error{ErrorCode::not_found, "this node has no Raft log: choose another survivor"};
  return std::move(**loaded);
}

Survey survey_of(const HardState& hard, const Log& log) {
  Survey survey;
  survey.group = hard.group;
  survey.term = hard.term;
  survey.commit = std::max(hard.commit, log.snapshot().index);
  survey.first = log.first();
  survey.last = log.last();
  survey.last_term = log.last_term();
  survey.snapshot = log.snapshot().index;
  survey.configuration = log.configuration();
  survey.configuration_index = log.configuration_index();
  return survey;
}

Status check_forced(const ForcedMembers& forced, const HardState& hard, const Log& log) {
  if (const Status sound = check_members({{forced.self}, forced.others}); !sound) return sound;
  if (!log.configuration().is_member(forced.self))
    return Error{
        ErrorCode::invalid_argument,
        "node " + std::to_string(to_integer(forced.self)) +
            " is not a member of the group according to its own log: choose another survivor"};
  if (forced.group == 0 || forced.group == hard.group)
    return Error{ErrorCode::invalid_argument, "the new group needs an id of its own"};
  return {};
}

}  // namespace

Result<Survey> survey(engine::Db& db, engine::TableId table) {
  Storage storage(db, table);
  auto stored = load(storage);
  if (!stored) return stored.error();
  const HardState hard = stored->hard;
  return survey_of(hard, Log(std::move(stored->snapshot), std::move(stored->entries)));
}

Result<Survey> force_members(engine::Db& db, engine::TableId table, const ForcedMembers& forced) {
  Storage storage(db, table);
  auto stored = load(storage);
  if (!stored) return stored.error();
  HardState hard = stored->hard;
  Log log(std::move(stored->snapshot), std::move(stored->entries));
  if (const Status sound = check_forced(forced, hard, log); !sound) return sound.error();

  const Configuration members{{forced.self}, {}, forced.others};
  const Term term = hard.term + 1;
  std::vector<Entry> entries;
  entries.push_back(
      {log.last() + 1, term, EntryKind::configuration, SharedBytes(encode_configuration(members))});
  if (!forced.command.empty())
    entries.push_back(
        {log.last() + 2, term, EntryKind::command, SharedBytes(std::string(forced.command))});
  for (const Entry& entry : entries) log.append(entry);
  hard = {forced.group, term, no_node, log.last()};
  if (!forced.dry_run) {
    const Ready ready{hard, std::nullopt, entries, log.first(), log.last(), true};
    const auto written = db.commit_sync(storage.batch(ready), engine::Durability::disk);
    if (!written) return written.error();
  }
  return survey_of(hard, log);
}

Status force_command(engine::Db& db, engine::TableId table, NodeId self, std::string command) {
  Storage storage(db, table);
  auto stored = load(storage);
  if (!stored) return stored.error();
  const HardState before = stored->hard;
  Log log(std::move(stored->snapshot), std::move(stored->entries));
  const bool alone =
      !log.configuration().is_joint() && log.configuration().voters == std::vector<NodeId>{self};
  if (!alone || before.forgot != 0) return {};

  const HardState hard{before.group, before.term + 1, no_node, log.last() + 1};
  const Entry entry{hard.commit, hard.term, EntryKind::command, SharedBytes(std::move(command))};
  log.append(entry);
  const Ready ready{hard, std::nullopt, {entry}, log.first(), log.last(), true};
  const auto written = db.commit_sync(storage.batch(ready), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

Status forget_log(engine::Db& db, engine::TableId table, GroupId group) {
  const auto known = survey(db, table);
  if (!known && known.error().code != ErrorCode::not_found) return known.error();
  if (group == 0 || (known && known->group == group))
    return Error{ErrorCode::invalid_argument,
                 "this node's log may be discarded only for that of a new group"};
  HardState waiting;
  waiting.group = group;
  waiting.forgot = group;  // it may have been alone when the log began, and would lead by that
  return Storage(db, table).begin_anew(waiting);
}

Status forget_promises(engine::Db& db, engine::TableId table, std::uint64_t number) {
  HardState silent;
  silent.forgot = number;
  const auto row = db.get(table, hard_state_key);
  if (!row) return row.error();
  // Without it the first group that speaks to the node is taken for its own.
  if (*row)
    if (const Result<HardState> known = decode_hard_state((*row)->view()); known)
      silent.group = known->group;
  return Storage(db, table).begin_anew(silent);
}

}  // namespace ouro::raft
