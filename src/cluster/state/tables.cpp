#include "cluster/state/tables.hpp"

#include "base/check.hpp"
#include "base/fields.hpp"
#include "cluster/state/strong_bucket.hpp"

#include <algorithm>
#include <set>

namespace ouro::cluster {

constexpr bool is_known(KeyType type) {
  return type == KeyType::string || type == KeyType::number || type == KeyType::binary;
}

void fields(auto& io, KeyAttribute& v) { io(v.name, v.type); }
void fields(auto& io, KeySchema& v) {
  // One number holds both counts. Unless the key is composite, it is the 0 or 1 of an optional.
  constexpr std::size_t radix = 8;
  if (io.decoding) v.attributes.resize(1);
  check(!v.attributes.empty());
  std::size_t counts = (v.partition_count - 1) * radix + v.sort().size();
  io(v.attributes.front(), at_most(counts, TableLimits::key_attributes * radix));
  if (io.decoding) {
    v.partition_count = counts / radix + 1;
    v.attributes.resize(v.partition_count + counts % radix);
  }
  for (KeyAttribute& attribute : std::span(v.attributes).subspan(1)) io(attribute);
}
void fields(auto& io, Capacity& v) { io(v.read, v.write); }
void fields(auto& io, Throughput& v) { io(v.provisioned, v.on_demand, v.warm); }
void fields(auto& io, TableIndex& v) {
  io(v.name, fixed_width(v.id), v.local, v.key, at_most(v.projection, ProjectionType::include),
     at_most(v.included, TableLimits::projected_attributes), v.throughput, v.ready);
}
void fields(auto& io, TimeToLive& v) { io(v.attribute, fixed_width(v.id)); }
void fields(auto& io, TableStream& v) {
  io(fixed_width(v.id), at_most(v.view, StreamView::new_and_old_images), v.created_ms,
     at_most(v.first_depth, depth_for(shards_max)), v.ended_ms, at_most(v.era, era_max));
}
void fields(auto& io, TableProtection& v) {
  io(v.encrypted, v.kms_key, at_most(v.recovery_days, TableLimits::recovery_days));
}
void fields(auto& io, TableDefinition& v) {
  io(format_byte(1), v.name, fixed_width(v.id), fixed_width(v.epoch),
     at_most(v.phase, TablePhase::deleting), v.key,
     at_most(v.indexes, TableLimits::global_indexes + TableLimits::local_indexes), v.ttl,
     v.created_us, v.pay_per_request, v.throughput, v.table_class, v.deletion_protection,
     map_of(v.tags, TableLimits::tags), fixed_width(v.request));
  if (!io.trailing(v.has_stream_or_protection())) return;
  io(v.protection, v.stream, v.latest_stream_ms, v.stream_pending);
  io.require(v.has_stream_or_protection());
}

namespace {

bool is_attribute_name(std::string_view name) {
  return !name.empty() && name.size() <= TableLimits::name_bytes;
}

using AttributeTypes = std::map<std::string_view, KeyType>;

/// `types` collects the attributes, each of which must have one type in all keys.
bool is_key_schema(const KeySchema& key, bool global, AttributeTypes& types) {
  const auto is_valid = [&](const KeyAttribute& attribute) {
    return is_attribute_name(attribute.name) &&
           std::ranges::count(key.attributes, attribute.name, &KeyAttribute::name) == 1 &&
           types.try_emplace(attribute.name, attribute.type).first->second == attribute.type;
  };
  const std::size_t limit = global ? TableLimits::key_attributes : 1;
  return key.partition_count >= 1 &&
         key.partition_count <= std::min(limit, key.attributes.size()) &&
         key.sort().size() <= limit && std::ranges::all_of(key.attributes, is_valid);
}

/// Empty if there is none.
std::string problem_with_table(const TableDefinition& table) {
  AttributeTypes types;
  std::set<std::uint64_t> ids{0};
  if (!ids.insert(table.id).second || !is_key_schema(table.key, false, types))
    return "a malformed id or key";
  if (table.ttl && (!ids.insert(table.ttl->id).second || !is_attribute_name(table.ttl->attribute)))
    return "a malformed TTL";
  if (table.stream && !ids.insert(table.stream->id).second) return "a malformed stream";
  if (table.protection.kms_key.size() > TableLimits::kms_key_bytes) return "a malformed KMS key";
  std::set<std::string_view> names;
  std::size_t local = 0;
  std::size_t projected = 0;
  for (const TableIndex& index : table.indexes) {
    if (!is_table_name(index.name) || !names.insert(index.name).second ||
        !ids.insert(index.id).second || !is_key_schema(index.key, !index.local, types) ||
        !std::ranges::all_of(index.included, is_attribute_name))
      return "a malformed index";
    if (index.local && (index.key.attributes.front() != table.key.attributes.front() ||
                        index.key.sort().empty() || table.key.sort().empty()))
      return "a local index that does not fit its key";
    local += index.local ? 1 : 0;
    projected += index.included.size();
  }
  if (local > TableLimits::local_indexes ||
      table.indexes.size() - local > TableLimits::global_indexes)
    return "too many indexes";
  if (projected > TableLimits::projected_attributes)
    return "more than " + std::to_string(TableLimits::projected_attributes) +
           " projected attributes in its indexes";
  if (table.tags.size() > TableLimits::tags)
    return "more than " + std::to_string(TableLimits::tags) + " tags";
  if (encode_table(table).size() > TableLimits::definition_bytes)
    return "a definition of more than " + std::to_string(TableLimits::definition_bytes) + " bytes";
  return {};
}

}  // namespace

bool TableDefinition::has_stream_or_protection() const {
  return protection != TableProtection() || stream || latest_stream_ms != 0 || stream_pending;
}

const TableIndex* TableDefinition::index(std::string_view index_name) const {
  const auto found = std::ranges::find(indexes, index_name, &TableIndex::name);
  return found == indexes.end() ? nullptr : &*found;
}

SharedTable find_table(const TableSet* tables, std::string_view name) {
  if (tables == nullptr) return nullptr;
  const auto found = tables->by_name.find(name);
  return found == tables->by_name.end() ? nullptr : found->second;
}

SharedTable find_stream(const TableSet* tables, std::uint64_t id) {
  if (tables == nullptr) return nullptr;
  for (const auto& [name, table] : tables->by_name)
    if (table->stream && table->stream->id == id) return table;
  for (const SharedTable& table : tables->ended_streams)
    if (table->stream->id == id) return table;
  return nullptr;
}

bool has_expired(const TableStream& stream, std::uint64_t now_ms) {
  return stream.ended_ms != 0 &&
         now_ms > stream.ended_ms + static_cast<std::uint64_t>(stream_retention.count());
}

bool is_table_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-';
  };
  return name.size() >= TableLimits::name_bytes_min && name.size() <= TableLimits::name_bytes &&
         std::ranges::all_of(name, is_allowed);
}

Status check_table(const TableDefinition& table) {
  if (!is_table_name(table.name))
    return Error{ErrorCode::invalid_argument,
                 "a table name must have 3 to 255 letters, digits, '_', '.' or '-'"};
  const std::string problem = problem_with_table(table);
  if (problem.empty()) return {};
  return Error{ErrorCode::invalid_argument, "table " + table.name + " has " + problem};
}

std::string encode_table(const TableDefinition& table) { return encode_fields(table); }

Result<TableDefinition> decode_table(std::string_view bytes) {
  TableDefinition table;
  if (!decode_fields<Syntax::canonical>(bytes, table))
    return Error{ErrorCode::invalid_argument, "the definition of a table is malformed"};
  if (const Status checked = check_table(table); !checked) return checked.error();
  return table;
}

}  // namespace ouro::cluster
