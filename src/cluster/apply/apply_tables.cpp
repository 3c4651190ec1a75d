// Creating, changing and removing the definitions of tables.
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/restore_locks.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/tables.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

/// At least what install_table() adds to a definition with a new stream.
constexpr std::size_t assigned_stream_bytes = 32;

Status check_table_room(const State& state, const SetTable& set, const SharedTable& present) {
  if (present && set.definition.size() <= encode_table(*present).size()) return {};
  std::size_t count = 1;
  std::size_t bytes = set.definition.size();
  for (const auto& [bucket, tables] : state.tables)
    for (const auto& [name, table] : tables->by_name) {
      if (table == present) continue;
      ++count;
      bytes += encode_table(*table).size();
    }
  if (count <= TableLimits::per_cluster && bytes <= TableLimits::cluster_bytes) return {};
  return refuse(ErrorCode::quota_exceeded,
                "a cluster can have " + std::to_string(TableLimits::per_cluster) +
                    " tables, with definitions of " + std::to_string(TableLimits::cluster_bytes) +
                    " bytes in all: delete a table first");
}

/// Shards know a table and its indexes by their ids, so what determines their rows is fixed.
bool may_follow(const TableDefinition& present, const TableDefinition& next) {
  if (next.id != present.id || next.key != present.key || next.phase < present.phase) return false;
  if (present.stream && next.stream && present.stream->id == next.stream->id &&
      present.stream != next.stream)
    return false;
  for (const TableIndex& before : present.indexes)
    for (const TableIndex& after : next.indexes)
      if (before.id == after.id && before.key != after.key) return false;
  return !present.ttl || !next.ttl || present.ttl->id != next.ttl->id || present.ttl == next.ttl;
}

bool is_being_restored(const State& state, const std::string& bucket, const std::string& table) {
  const auto locks = state.restore_locks.find(bucket);
  return locks != state.restore_locks.end() && lock_of_key(locks->second, table + '/') != nullptr;
}

/// Null removes the table.
Result<SharedTable> next_table(const State& state, const SetTable& set,
                               const SharedTable& present) {
  if (set.definition.empty()) {
    if (present && present->phase == TablePhase::deleting) return SharedTable();
    return invalid("only a table that is being deleted can be removed");
  }
  Result<TableDefinition> next = decode_table(set.definition);
  if (!next) return next.error();
  if (next->name != set.name || (present && !may_follow(*present, *next)))
    return invalid("the name, id and keys of a table cannot change, and a deletion is final");
  // The restore has passed check_unprotected(), and would replace the table regardless.
  if (present && !present->deletion_protection && next->deletion_protection &&
      is_being_restored(state, set.bucket, set.name))
    return refuse(ErrorCode::busy, "table " + set.name + " is being restored: try again later");
  if (next->stream && next->stream->created_ms == 0 &&
      set.definition.size() + assigned_stream_bytes > TableLimits::definition_bytes)
    return invalid("the definition of table " + set.name + " has no room for a stream");
  if (const Status room = check_table_room(state, set, present); !room) return room.error();
  return std::make_shared<const TableDefinition>(*std::move(next));
}

/// The end of a change is recorded by whichever request observes it, so it is not audited.
bool is_progress(const TableDefinition& present, const TableDefinition& next) {
  return (present.phase == TablePhase::creating && next.phase == TablePhase::active) ||
         (present.stream_pending && !next.stream_pending && present.request == next.request);
}

const char* table_change_text(const SharedTable& present, const SharedTable& next) {
  if (!present) return " was created";
  if (!next) return " was deleted";
  if (next->stream && !present->stream) return " has a new stream";
  if (next->phase == present->phase && present->stream && !next->stream)
    return " has ended its stream";
  if (next->phase == present->phase) return " was changed";
  return next->phase == TablePhase::deleting ? " is being deleted" : " is active";
}

}  // namespace

Status check_unprotected(const State& state, const std::string& bucket, const std::string& prefix) {
  if (!state.tables.contains(bucket)) return {};
  const auto is_protected = [&](const auto& entry) {
    const TableDefinition& table = *entry.second;
    const std::string keys = table.name + '/';
    return table.deletion_protection && table.phase != TablePhase::deleting &&
           (keys.starts_with(prefix) || prefix.starts_with(keys)) &&
           !is_being_restored(state, bucket, table.name);
  };
  const auto& tables = state.tables.at(bucket)->by_name;
  const auto found = std::ranges::find_if(tables, is_protected);
  if (found == tables.end()) return {};
  return refuse(ErrorCode::denied, "table " + found->first + " of bucket " + bucket +
                                       " has deletion protection: to delete or replace it, first "
                                       "set DeletionProtectionEnabled to false with UpdateTable");
}

Result<Applied> carry_out(State& state, const SetTable& set, const Origin& origin) {
  const auto strong = state.strong.find(set.bucket);
  if (strong == state.strong.end() || strong->second.phase != StrongPhase::active ||
      bucket(state, set.bucket).type != BucketType::dynamodb)
    return refuse(ErrorCode::not_found, "there is no bucket " + set.bucket + " of type dynamodb");
  const TableSet* const tables =
      state.tables.contains(set.bucket) ? state.tables.at(set.bucket).get() : nullptr;
  const SharedTable present = find_table(tables, set.name);
  const std::string title = "table " + set.name + " of bucket " + set.bucket;
  if ((present ? present->epoch : 0) != set.expected)
    return refuse(ErrorCode::stale_epoch, title + " was changed meanwhile: try again");
  const Result<SharedTable> next = next_table(state, set, present);
  if (!next) return next.error();

  begin(state);
  if (*next) {
    install_table(state, set.bucket, **next, origin);
  } else {
    TableSet rest = *state.tables.at(set.bucket);
    rest.epoch = state.epoch;
    rest.by_name.erase(set.name);
    state.tables[set.bucket] = std::make_shared<const TableSet>(std::move(rest));
    forget_trigger_reports(state, set.bucket + '/' + set.name + '/');
  }
  std::string what = title + table_change_text(present, *next);
  const bool observed = !*next || (present && is_progress(*present, **next));
  return observed ? untold(state, std::move(what)) : told(state, origin, std::move(what));
}

}  // namespace ouro::cluster::apply_parts
