#include "strong/model/index/index_reader.hpp"

#include "strong/model/index/index_rows.hpp"
#include "strong/model/key_head.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

/// The key that exceeds it is the last, so a single key can always be deleted.
constexpr std::size_t index_read_size_max = std::size_t{4} << 20;
constexpr std::size_t parsed_on_loop_max = std::size_t{256} << 10;

struct WantedKey {
  const KeyState* state = nullptr;
  bool exclusive = false;
};

std::map<std::string_view, WantedKey> wanted_keys(const ReadSet& reads, const ShardRead& read) {
  std::map<std::string_view, WantedKey> wanted;
  for (std::size_t at = 0; at < reads.keys.size(); ++at) {
    const NamedKey& named = reads.keys[at];
    if ((named.exclusive || named.owner) && read.keys[at].row.etag != 0)
      wanted[named.key] = {&read.keys[at], named.exclusive};
  }
  for (const RangedKey& each : read.ranged)
    for (const NamedRange& named : reads.ranges)
      if (named.exclusive && named.range.contains(each.key)) wanted[each.key] = {&each.state, true};
  return wanted;
}

Result<SharedBytes> whole_value(std::string_view key, const KeyState& state,
                                const IndexSource& source) {
  if (state.row.value.size() + state.row.meta.size() == state.size) return state.row.value;
  const std::string name = row_key(RowKind::key, key);
  const Result<std::optional<SharedBytes>> stored = source.get(name);
  if (!stored) return stored.error();
  const std::optional<SharedBytes>& bytes = *stored;
  const std::optional<KeyRow> row = bytes ? decode_key_row(*bytes) : std::nullopt;
  if (!row) return corrupt_row(name);
  return row->value;
}

/// Rule U6: reads each of the key's indexes in this shard completely.
Result<KeyEntries> search_entries(const SharedIndexes& indexes, std::string_view key,
                                  const IndexSource& source) {
  if (source.applied == nullptr) return Error{ErrorCode::would_block, "the indexes need a scan"};
  const std::uint64_t token = source.layout.token_of(key);
  KeyEntries entries;
  for (const SharedIndex& index : indexes) {
    if (!index->covers(key)) continue;
    if (index->is_unique()) entries.claims.push_back(wildcard_claim(index->spec.id, key));
    const auto row =
        source.applied->scan(index_rows_between(index->spec.id, {}, {}), {.fill_cache = false});
    for (row->seek_to_first(); row->valid(); row->next()) {
      if (token_of_index_row(row->key()) != token) continue;
      const std::optional<ParsedIndexRow> parsed = parse_index_row(row->key(), row->value());
      if (!parsed) return corrupt_row(row->key());
      if (parsed->key() == key)
        entries.rows.push_back({std::string(row->key()), SharedBytes(std::string(row->value()))});
    }
    if (const Status scanned = row->status(); !scanned) return scanned.error();
  }
  std::ranges::sort(entries.rows, {}, &RowChange::key);
  std::ranges::sort(entries.claims);
  return entries;
}

Result<KeyEntries> stored_entries(const SharedIndexes& indexes, std::string_view key,
                                  const WantedKey& wanted, const IndexSource& source) {
  const Result<SharedBytes> value = whole_value(key, *wanted.state, source);
  if (value) return entries_in(indexes, source.layout, key, value->view());
  const ErrorCode code = value.error().code;
  if (wanted.exclusive && (code == ErrorCode::corruption || code == ErrorCode::io))
    return search_entries(indexes, key, source);
  return value.error();
}

}  // namespace

Status read_indexed(SharedIndexes indexes, const ReadSet& reads, const IndexSource& source,
                    ShardRead& read) {
  IndexRead& indexed = read.indexed.emplace(IndexRead{std::move(indexes)});
  for (const std::string& claim : reads.claims) {
    const Result<std::optional<SharedBytes>> owner = source.get(claim);
    if (!owner) return owner.error();
    indexed.owners.emplace_back(owner->value_or(SharedBytes()).view());
  }
  std::size_t parsed = 0, size = 0;
  for (const auto& [key, wanted] : wanted_keys(reads, read)) {
    if (!any_covers(indexed.indexes, key)) continue;
    indexed.truncated = size > index_read_size_max;
    if (indexed.truncated) break;
    parsed += wanted.state->size;
    if (source.mode == ReadMode::cached && parsed > parsed_on_loop_max)
      return Error{ErrorCode::would_block, "large values are parsed on a lane"};
    Result<KeyEntries> stored = stored_entries(indexed.indexes, key, wanted, source);
    if (!stored) return stored.error();
    KeyEntries& entries = *stored;
    entries.merge_markers();
    if (!wanted.exclusive) entries.rows.clear();
    size += entries.bytes();
    const KeyRow& row = wanted.state->row;
    indexed.keys.push_back({std::string(key), row.etag, row.lease, std::move(entries)});
  }
  return {};
}

}  // namespace ouro::strong
