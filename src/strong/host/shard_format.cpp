#include "strong/host/shard_format.hpp"

#include "base/coding.hpp"
#include "raft/format.hpp"
#include "strong/row_heads.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::strong {
namespace {

constexpr char shard_record_version = 1;
constexpr char rows_command_kind = 1;
constexpr char control_command_kind = 2;
constexpr std::size_t replica_prefix_size = 5;

Error damaged_shard_record(const char* what) {
  return {ErrorCode::corruption, std::string(what) + " of a shard replica is corrupt"};
}

Error later_shard_record(const char* what) {
  return {ErrorCode::unsupported,
          std::string(what) + " of a shard replica has an unknown format: start a newer ouro"};
}

void put_control(std::string& out, const ControlState& control) {
  put_varint(out, control.placement);
  put_varint(out, control.era);
  put_varint(out, control.recovered_era);
  put_varint(out, control.sealed ? 1 : 0);
}

ControlState read_control(Reader& reader) {
  ControlState control;
  control.placement = reader.varint();
  control.era = static_cast<Era>(reader.varint_up_to(cluster::era_max));
  control.recovered_era = static_cast<Era>(reader.varint_up_to(cluster::era_max));
  control.sealed = reader.varint_up_to(1) == 1;
  return control;
}

template <class Visit>
Status visit_row_changes(std::string_view command, std::size_t key_bytes_max, const Visit& visit) {
  if (!command.starts_with(rows_command_kind)) return {};
  Reader reader(command.substr(1));
  while (!reader.finished()) {
    const std::string_view key = reader.sized();
    const std::uint64_t size = reader.varint_up_to(engine::value_size_max);
    const std::string_view value = reader.bytes(size == 0 ? 0 : size - 1);
    if (!reader.ok() || key.size() > key_bytes_max) return damaged_shard_record("a command");
    visit(key, size == 0 ? std::nullopt : std::optional(value));
  }
  return {};
}

}  // namespace

std::vector<engine::TableSpec> shard_tables() {
  engine::TableSpec rows{"rows", false};
  rows.split = [](std::string_view key, std::string_view row) {
    constexpr std::size_t slot_prefix_size = replica_prefix_size + sizeof(std::uint32_t);
    return split_key_row(key.substr(std::min(key.size(), slot_prefix_size)), row);
  };
  return {{"log", false}, std::move(rows)};
}

std::string replica_prefix(ShardId id) {
  std::string prefix;
  put_big32(prefix, id.bucket);
  prefix.push_back(static_cast<char>(id.shard));
  return prefix;
}

std::optional<ShardId> replica_of_key(std::string_view key) {
  if (key.size() < replica_prefix_size) return std::nullopt;
  static_assert(cluster::shards_max == 256, "a shard's number is one byte");
  return ShardId{load_big32(key.data()), static_cast<unsigned char>(key[4])};
}

engine::Range replica_range(ShardId id) {
  const bool is_last = id.shard + 1 == cluster::shards_max;
  const ShardId next = is_last ? ShardId{id.bucket + 1, 0} : ShardId{id.bucket, id.shard + 1};
  return {replica_prefix(id), replica_prefix(next)};
}

std::string slot_prefix(ShardId id, RowSlot slot) {
  std::string prefix = replica_prefix(id);
  put_big32(prefix, slot);
  return prefix;
}

engine::Range slot_range(ShardId id, RowSlot slot) {
  return {slot_prefix(id, slot), slot_prefix(id, slot + 1)};
}

bool is_affected(const engine::Range& range, const engine::Range& damage) {
  return damage.start < range.end && (damage.end.empty() || range.start < damage.end);
}

std::string log_key(ShardId id, std::string_view name) { return replica_prefix(id).append(name); }

std::string shard_entry_key(ShardId id, raft::Index index) {
  return log_key(id, raft::entry_key(index));
}

std::string encode_applied_state(const AppliedState& state) {
  std::string out(1, shard_record_version);
  put_varint(out, state.index);
  put_varint(out, state.term);
  put_sized(out, raft::encode_configuration(state.configuration));
  put_control(out, state.control);
  put_varint(out, state.slot);
  if (state.incomplete) put_varint(out, 1);
  return out;
}

Result<AppliedState> decode_applied_state(std::string_view bytes) {
  Reader reader(bytes);
  if (reader.fixed<std::uint8_t>() > shard_record_version)
    return later_shard_record("the applied state");
  AppliedState state;
  state.index = reader.varint_up_to(raft::number_max);
  state.term = reader.varint_up_to(raft::number_max);
  auto configuration = raft::decode_configuration(reader.sized());
  state.control = read_control(reader);
  state.slot = static_cast<RowSlot>(reader.varint_up_to(std::numeric_limits<RowSlot>::max()));
  if (!reader.rest().empty()) state.incomplete = reader.varint_up_to(1) == 1;
  if (!reader.finished() || !configuration) return damaged_shard_record("the applied state");
  state.configuration = std::move(*configuration);
  return state;
}

std::string encode_replica_header(const ReplicaHeader& header) {
  std::string out(1, shard_record_version);
  put_fixed(out, header.disk.promises);
  put_fixed(out, header.disk.content);
  put_varint(out, header.epoch);
  put_varint(out, header.salvage_term);
  put_varint(out, header.salvage_index);
  return out;
}

Result<ReplicaHeader> decode_replica_header(std::string_view bytes) {
  Reader reader(bytes);
  if (reader.fixed<std::uint8_t>() > shard_record_version) return later_shard_record("the header");
  ReplicaHeader header;
  header.disk.promises = reader.fixed<std::uint64_t>();
  header.disk.content = reader.fixed<std::uint64_t>();
  header.epoch = reader.varint();
  header.salvage_term = reader.varint_up_to(raft::number_max);
  header.salvage_index = reader.varint_up_to(raft::number_max);
  if (!reader.finished()) return damaged_shard_record("the header");
  return header;
}

std::string encode_retained_log(const RetainedLog& log) {
  std::string out(1, shard_record_version);
  put_varint(out, log.end);
  put_varint(out, log.bytes);
  return out;
}

Result<RetainedLog> decode_retained_log(std::string_view bytes) {
  Reader reader(bytes);
  if (reader.fixed<std::uint8_t>() > shard_record_version)
    return later_shard_record("the retained log");
  RetainedLog log;
  log.end = reader.varint_up_to(raft::number_max);
  log.bytes = reader.varint_up_to(raft::number_max);
  if (!reader.finished()) return damaged_shard_record("the retained log");
  return log;
}

std::string control_command(const ControlState& control) {
  std::string command(1, control_command_kind);
  put_control(command, control);
  return command;
}

std::string empty_rows_command() { return {rows_command_kind}; }

void append_row_change(std::string& command, std::string_view key,
                       std::optional<std::string_view> value) {
  put_sized(command, key);
  put_varint(command, value ? value->size() + 1 : 0);
  if (value) command.append(*value);
}

std::size_t row_change_size(std::string_view key, std::size_t value_size) {
  std::string sizes;
  put_varint(sizes, key.size());
  put_varint(sizes, value_size + 1);
  return sizes.size() + key.size() + value_size;
}

bool is_rows_entry(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::command && entry.data.view().starts_with(rows_command_kind);
}

Status for_each_row_change(std::string_view command, const RowChangeVisitor& visit) {
  return visit_row_changes(command, engine::key_size_max, visit);
}

Status stage_rows(engine::Batch& batch, std::string_view prefix, std::string_view command) {
  std::string key(prefix);
  const auto stage = [&](std::string_view name, std::optional<std::string_view> value) {
    key.resize(prefix.size());
    key.append(name);
    if (value)
      batch.put(shard_rows_table, key, *value);
    else
      batch.remove(shard_rows_table, key);
  };
  return visit_row_changes(command, engine::key_size_max - prefix.size(), stage);
}

Status advance_applied(AppliedState& state, const raft::Entry& entry) {
  const std::string_view data = entry.data.view();
  if (entry.kind == raft::EntryKind::configuration) {
    auto configuration = raft::decode_configuration(data);
    if (!configuration) return damaged_shard_record("a configuration");
    state.configuration = std::move(*configuration);
  } else if (entry.kind == raft::EntryKind::command && !data.starts_with(rows_command_kind)) {
    if (!data.starts_with(control_command_kind)) return later_shard_record("a command");
    Reader reader(data.substr(1));
    state.control = read_control(reader);
    if (!reader.finished()) return damaged_shard_record("a command");
  }
  state.index = entry.index;
  state.term = entry.term;
  return {};
}

}  // namespace ouro::strong
