#include "tests/strong/indexed_bucket.hpp"

#include "base/text.hpp"
#include "strong/model/index/claims.hpp"
#include "strong/model/index/index_census.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "strong/model/key_head.hpp"
#include "tests/strong/merged_page.hpp"

#include <utility>

namespace ouro::strong::fake {

void IndexedBucket::declare(cluster::IndexDefinition index) {
  index.id = ++last_id_;
  index.name = "i" + std::to_string(index.id);
  index.version = 2;
  index.epoch = ++around.epoch;
  around.indexes.push_back(std::move(index));
}

void IndexedBucket::build(cluster::IndexDefinition index) {
  declare(std::move(index));
  advance(std::chrono::seconds(1));
}

void IndexedBucket::drop_all() {
  around.indexes.clear();
  ++around.epoch;
}

IndexProgress IndexedBucket::progress() {
  std::vector<ShardReports> all;
  for (const std::uint32_t shard : layout().all()) {
    const Awaited awaited = start(shard, IndexStateCall{{last_id_}, true});
    all.push_back({shard});
    if (state_of(awaited) == "ok") all.back().reports = got<IndexReports>(awaited);
  }
  return progress_of(all, 0);
}

std::string IndexedBucket::write(Txn txn) {
  TxnCall call{std::move(txn)};
  for (unsigned round = 0; round <= addition_rounds_max; ++round) {
    const Awaited awaited = start(home_of(call, layout()), call);
    if (state_of(awaited) != "ok" || !std::holds_alternative<Additions>(awaited->value()))
      return state_of(awaited);
    call.additions = got<Additions>(awaited);
  }
  return "unsettled";
}

std::string IndexedBucket::list(IndexRange range, bool reverse, std::uint32_t page_size) {
  for (std::string keys;;) {
    const MergeRun page =
        merge_page(*this, {{.reverse = reverse, .index = range}, page_size}, true);
    if (page.state != "ok") return page.state;
    for (const Listed& item : page.listing.items) keys += item.key + " ";
    if (!page.listing.more) return keys;
    (reverse ? range.end : range.start) = page.listing.next;
  }
}

std::size_t IndexedBucket::total(RowKind kind) {
  std::size_t rows = 0;
  for (const std::uint32_t shard : layout().all()) rows += count(shard, kind);
  return rows;
}

std::set<std::string> IndexedBucket::wrong_rows() {
  SharedIndexes indexes;
  for (const cluster::IndexDefinition& index : around.indexes)
    indexes.push_back(compile_index(JsonSchema::spec_of(index)));
  std::set<std::string> wrong;
  const auto toggle = [&wrong](std::uint32_t shard, std::string_view key, std::string_view value) {
    const std::string row = std::to_string(shard) + " " + to_hex(key) + " " + to_hex(value);
    if (wrong.erase(row) == 0) wrong.insert(row);
  };
  for (const std::uint32_t shard : layout().all()) {
    for (const auto& [row, stored] : leader(shard).applied_rows()) {
      const auto kind = static_cast<RowKind>(row.front());
      if (kind == RowKind::index || kind == RowKind::claim) toggle(shard, row, stored.view());
      if (kind != RowKind::key) continue;
      const std::string key = row.substr(1);
      KeyEntries entries = entries_in(indexes, layout(), key,
                                      decode_key_row(stored).value_or(KeyRow()).value.view());
      entries.merge_markers();
      for (const RowChange& entry : entries.rows)
        toggle(shard, entry.key, entry.value.value_or(SharedBytes()).view());
      for (const std::string& claim : entries.claims)
        toggle(layout().shard_of_token(token_of_index_row(claim)), claim, key);
    }
  }
  return wrong;
}

}  // namespace ouro::strong::fake
