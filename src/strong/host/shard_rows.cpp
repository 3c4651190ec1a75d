#include "strong/host/shard_rows.hpp"

#include "strong/row_heads.hpp"

#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

class PrefixIterator final : public engine::Iterator {
 public:
  PrefixIterator(std::unique_ptr<engine::Iterator> rows, std::string prefix)
      : rows_(std::move(rows)), prefix_(std::move(prefix)) {}

  void seek(std::string_view key) override { rows_->seek(std::string(prefix_).append(key)); }
  void seek_to_first() override { rows_->seek_to_first(); }
  void next() override { rows_->next(); }
  bool valid() const override { return rows_->valid(); }
  std::string_view key() const override { return rows_->key().substr(prefix_.size()); }
  std::string_view value() const override { return rows_->value(); }
  Status status() const override { return rows_->status(); }

 private:
  std::unique_ptr<engine::Iterator> rows_;
  std::string prefix_;
};

class SlotRows final : public Rows {
 public:
  SlotRows(engine::Db& db, engine::Range range) : db_(db), range_(std::move(range)) {}

  Result<std::optional<SharedBytes>> get(std::string_view key,
                                         engine::ReadOptions options) const override {
    Result<std::optional<SharedBytes>> row = stored(key, options);
    if (!row && options.snapshot != nullptr && options.body.is_whole())
      if (std::optional<SharedBytes> copy = repaired(key, options)) row = std::move(copy);
    return row;
  }

  std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                         engine::ReadOptions options) const override {
    range.start.insert(0, range_.start);
    range.end = range.end.empty() ? range_.end : range_.start + range.end;
    return std::make_unique<PrefixIterator>(db_.scan(shard_rows_table, std::move(range), options),
                                            range_.start);
  }

  std::shared_ptr<const engine::Snapshot> snapshot() const override { return db_.snapshot(); }

 private:
  Status get_group(std::span<engine::Lookup> lookups, engine::ReadOptions options) const override {
    PrefixedLookups prefixed(shard_rows_table, range_.start, lookups);
    if (Status read = db_.get(prefixed.lookups, options); !read) return read;
    for (std::size_t i = 0; i < lookups.size(); ++i)
      lookups[i].value = std::move(prefixed.lookups[i].value);
    return {};
  }

  Result<std::optional<SharedBytes>> stored(std::string_view key,
                                            const engine::ReadOptions& options) const {
    return db_.get(shard_rows_table, std::string(range_.start).append(key), options);
  }

  /// The current row, if it is the revision in the snapshot. A snapshot sees no later repair.
  std::optional<SharedBytes> repaired(std::string_view key, engine::ReadOptions options) const {
    options.body = no_bytes;
    const auto earlier = stored(key, options), current = stored(key, {.mode = options.mode});
    if (!earlier || !current) return std::nullopt;
    const std::optional<SharedBytes>& head = *earlier;
    const std::optional<SharedBytes>& row = *current;
    if (!head || !row || !is_row_head(key, head->view())) return std::nullopt;
    return matches_head(row->view(), head->view()) ? row : std::nullopt;
  }

  engine::Db& db_;
  engine::Range range_;  // starts with the slot's prefix
};

}  // namespace

std::shared_ptr<const Rows> make_shard_rows(engine::Db& db, ShardId id, RowSlot slot) {
  return std::make_shared<const SlotRows>(db, slot_range(id, slot));
}

Result<RowChunk> read_row_chunk(const Rows& rows, const engine::Snapshot* snapshot,
                                const std::string& start, std::size_t bytes,
                                const RowVisitor& visit) {
  RowChunk chunk{empty_rows_command(), {}};
  const auto row = rows.scan({start, {}}, {.snapshot = snapshot, .fill_cache = false});
  for (row->seek_to_first(); row->valid() && chunk.command.size() < bytes; row->next()) {
    append_row_change(chunk.command, row->key(), row->value());
    if (visit) visit(row->key(), row->value());
  }
  if (Status read = row->status(); !read) return read.error();
  if (row->valid()) chunk.next = row->key();
  return chunk;
}

}  // namespace ouro::strong
