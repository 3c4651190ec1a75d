#include "kv/scan/name_scan.hpp"

#include "kv/model/index/index_schema.hpp"
#include "kv/model/object.hpp"
#include "kv/model/partial_record.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/scan/page_scan.hpp"
#include "kv/scan/query_scan.hpp"
#include "kv/scan/set_rows.hpp"
#include "kv/scan/wanted_keys.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/local_indexes.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/oversized_keys.hpp"
#include "kv/storage/range_bisection.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <bit>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t lookups_at_once = 64;

/// A name that is wanted, and where its key lies.
struct Place {
  std::string name;
  std::string data_key;
  ring::Arc arc;
};

/// What the order asks for, row by row.
class NameRows {
 public:
  /// `index`: of NameOrder::index, or null.
  NameRows(engine::Db& db, const NameOrder& order, const IndexSchema* index,
           const engine::ReadOptions& options)
      : order_(order),
        index_(index),
        prefix_(index != nullptr ? index->prefix() + order.partition
                                 : names_prefix(order.bucket, order.generation)),
        range_{prefix_ + order.start,
               order.end.empty() ? prefix_end(prefix_) : prefix_ + order.end},
        rows_(db.scan(names_table, range_, options)) {
    if (order.first_members)
      rows_ = first_members(std::move(rows_), SetRows::in_names(order.bucket, order.generation));
  }

  engine::Iterator& rows() { return *rows_; }
  const engine::Range& range() const { return range_; }

  std::string name() const { return name_in(rows_->key()); }
  std::string name_in(std::string_view row) const {
    return std::string(row.substr(prefix_.size()));
  }
  /// Nothing if the key lies in none of the order's arcs.
  Result<std::optional<Place>> place() const {
    const Result<NameEntry> entry = decode_name(rows_->value());
    if (!entry) return entry.error();
    const ring::Arc arc = ring::arc_of(entry->token, order_.arc_count);
    if (!order_.arcs.contains(arc)) return std::optional<Place>();
    Place place{name(), {}, arc};
    const std::optional<std::string_view> key =
        index_ != nullptr ? index_->key_at(place.name) : place.name;
    if (!key) return Error{ErrorCode::corruption, "table names: an index row is malformed"};
    place.data_key = data_key({entry->token, order_.bucket, order_.generation, *key});
    return std::optional<Place>(std::move(place));
  }

 private:
  const NameOrder& order_;
  const IndexSchema* index_;
  std::string prefix_;
  engine::Range range_;
  std::unique_ptr<engine::Iterator> rows_;
};

/// `object` is the decoded `record`.
NamedKey key_of(const NameOrder& order, Place place, Object object,
                const std::optional<SharedBytes>& record) {
  NamedKey key{std::move(place.name), place.arc, digest(object), order.full.contains(place.arc)};
  if (!key.full) return key;
  if (order.records) {
    // These pages are compared by digest and never merged by dot, so one value holds all entries.
    if (!record || object.live.empty()) return key;
    PageValue& whole = key.live.emplace_back();
    whole.dot = object.live.front().dot;
    whole.value = *record;
    return key;
  }
  key.live.reserve(object.live.size());
  const DotSet hidden = redundant_entries(object.live);
  for (Sibling& sibling : object.live) {
    if (sibling.removed || hidden.contains(sibling.dot)) continue;
    PageValue value{sibling.dot,
                    sibling.stamp,
                    sibling.expires,
                    value_size_of(sibling),
                    std::move(sibling.content_type),
                    {},
                    sibling.stamp_lead};
    if (order.values) value.value = std::move(sibling.value);  // it pins what holds it
    key.live.push_back(std::move(value));
  }
  return key;
}

std::size_t size_of(const NamedKey& key) {
  std::size_t size = key.name.size();
  for (const PageValue& value : key.live) size += value.value.size() + value.content_type.size();
  return size;
}

/// Looks the objects of names up.
class PageMaker {
 public:
  PageMaker(engine::Db& db, const NameOrder& order, const NameLimits& limits,
            const engine::ReadOptions& options)
      : db_(db), order_(order), limits_(limits), options_(options) {}

  /// How many of them were dealt with before the page was full.
  Result<std::size_t> add(std::span<Place> places) {
    std::size_t added = 0;
    // In slices, because all records of one lookup are in memory at once.
    while (added < places.size() && !is_full()) {
      if (on_loop() && visited_ > loop_read_bytes_max)
        return Error{ErrorCode::would_block, "the page is too large for an event loop"};
      const std::size_t count = std::min<std::size_t>(slice_size_, places.size() - added);
      const Result<std::size_t> slice = add_slice(places.subspan(added, count));
      if (!slice && slice.error().code == ErrorCode::would_block && !on_loop() && count > 1) {
        slice_size_ = 1;  // the records are large
        continue;
      }
      if (!slice) return slice.error();
      added += *slice;
    }
    return added;
  }

  std::vector<NamedKey>& keys() { return keys_; }
  std::size_t visited() const { return visited_; }

 private:
  bool is_full() const { return bytes_ >= limits_.bytes || visited_ >= limits_.visited_bytes; }
  bool on_loop() const { return options_.mode == ReadMode::cached; }
  bool needs_values(const Place& place) const {
    return (order_.values || order_.records) && order_.full.contains(place.arc);
  }

  Result<std::size_t> add_slice(std::span<Place> places) {
    std::vector<engine::Lookup> whole, heads;
    (needs_values(places.front()) ? whole : heads).reserve(places.size());
    for (const Place& place : places)
      (needs_values(place) ? whole : heads).push_back({data_table, place.data_key, {}});
    engine::ReadOptions options = options_;
    if (on_loop() || places.size() > 1) options.bytes_max = loop_read_bytes_max;
    if (const Status found = db_.get(whole, options); !found) return found.error();
    options.body = no_bytes;
    if (const Status found = db_.get(heads, options); !found) return found.error();
    auto next_whole = whole.begin(), next_head = heads.begin();
    for (std::size_t i = 0; i < places.size(); ++i) {
      if (is_full()) return i;
      // None if its time was over.
      const auto& record = (needs_values(places[i]) ? next_whole : next_head)++->value;
      if (record) visited_ += places[i].data_key.size() + record->size();
      Result<Object> object = record ? decode_any_record(*record) : Result<Object>(Object());
      if (!object) return object.error();
      // Only what it knows to be dead is left, or idempotency records. A first member is returned
      // even so, because it stands for the members that were skipped.
      if (std::ranges::all_of(object->live, &Sibling::removed) && !order_.first_members) continue;
      Place place{places[i].name, {}, places[i].arc};
      keys_.push_back(key_of(order_, std::move(place), std::move(*object), record));
      bytes_ += size_of(keys_.back());
    }
    return places.size();
  }

  engine::Db& db_;
  const NameOrder& order_;
  const NameLimits& limits_;
  const engine::ReadOptions& options_;
  std::vector<NamedKey> keys_;
  std::size_t bytes_ = 0, visited_ = 0;
  std::size_t slice_size_ = lookups_at_once;
};

Result<NamePage> read_forwards(NameRows& names, PageMaker& page, const NameOrder& order,
                               const NameLimits& limits) {
  engine::Iterator& rows = names.rows();
  std::size_t seen = 0;
  rows.seek_to_first();
  while (true) {
    const std::size_t wanted =
        std::min<std::size_t>(order.keys - page.keys().size(), lookups_at_once);
    std::vector<Place> places;
    for (; rows.valid() && places.size() < wanted && seen < limits.rows; rows.next()) {
      ++seen;
      Result<std::optional<Place>> place = names.place();
      if (!place) return place.error();
      if (*place) places.push_back(std::move(**place));
    }
    if (const Status status = rows.status(); !status) return status.error();
    std::string end = rows.valid() ? names.name() : std::string();
    const Result<std::size_t> added = page.add(places);
    if (!added) return added.error();
    const bool full = *added < places.size();
    if (full) end = places[*added].name;
    if (full || end.empty() || seen >= limits.rows || page.keys().size() >= order.keys)
      return NamePage{std::move(page.keys()), std::move(end), page.visited()};
  }
}

// The engine walks forwards only: from somewhere before the last keys on, and those are kept.
Result<NamePage> read_backwards(NameRows& names, PageMaker& page, const NameOrder& order) {
  engine::Iterator& rows = names.rows();
  // Of all names some are of other arcs.
  const std::size_t share =
      order.only_arc ? order.arc_count : std::max<std::uint32_t>(order.arcs.count(), 1);
  const std::size_t likely = std::size_t{order.keys} * order.arc_count / share;
  const std::string begin = begin_of_last(rows, names.range(), likely);
  std::deque<Place> last;
  bool left_out = begin != names.range().start;
  for (rows.seek(begin); rows.valid(); rows.next()) {
    Result<std::optional<Place>> place = names.place();
    if (!place) return place.error();
    if (!*place) continue;
    last.push_back(std::move(**place));
    if (last.size() <= order.keys) continue;
    last.pop_front();
    left_out = true;
  }
  if (const Status status = rows.status(); !status) return status.error();
  std::vector<Place> places(std::make_move_iterator(last.rbegin()),
                            std::make_move_iterator(last.rend()));
  const Result<std::size_t> added = page.add(places);
  if (!added) return added.error();
  NamePage told{std::move(page.keys()), {}, page.visited()};
  std::ranges::reverse(told.keys);
  // All from the last one that was dealt with on is told.
  if (*added < places.size() || left_out)
    told.end = *added > 0 ? places[*added - 1].name : names.name_in(begin);
  return told;
}

Result<NamePage> read_rows(engine::Db& db, const NameOrder& order, const IndexSchema* index,
                           const NameLimits& limits, const engine::ReadOptions& options) {
  NameRows names(db, order, index, options);
  PageMaker page(db, order, limits, options);
  return order.backwards ? read_backwards(names, page, order)
                         : read_forwards(names, page, order, limits);
}

/// For a coordinator that judges all records itself, as it does without Feature::query_pushdown.
Result<NamePage> read_records(engine::Db& db, const NameOrder& order, const IndexSchema& index,
                              const NameLimits& limits, const engine::ReadOptions& options) {
  Result<NamePage> page = read_rows(db, order, &index, limits, options);
  if (!page) return page;
  const auto is_wanted = [&order](ring::Token token) {
    return order.arcs.contains(ring::arc_of(token, order.arc_count));
  };
  const OversizedScan scan{index, order.bucket, index.prefix() + order.partition + oversized_marker,
                           order.now, is_wanted};
  auto oversized = first_oversized_keys(db, scan, oversized_keys_max + 1, options);
  if (!oversized) return oversized.error();
  page->oversized = std::move(*oversized);
  return page;
}

Error index_not_built() { return {ErrorCode::not_found, "the index is not built on this node"}; }

Result<LocalIndex> built_index(engine::Db& db, const NameOrder& order,
                               const engine::ReadOptions& options) {
  auto index = read_local_index(db, order.index, order.generation, options);
  if (!index) return index.error();
  if (!*index || (*index)->bucket != order.bucket) return index_not_built();
  const TokenRanges& unbuilt = (*index)->progress.unbuilt;
  for (ring::Arc arc = 0; !unbuilt.empty() && arc < order.arc_count; ++arc)
    if (order.arcs.contains(arc) && unbuilt.overlaps(tokens_of({arc, 0, order.arc_count})))
      return index_not_built();
  return std::move(**index);
}

Result<NamePage> read_index(engine::Db& db, const NameOrder& order, const NameLimits& limits,
                            const engine::ReadOptions& options) {
  const Result<LocalIndex> index = built_index(db, order, options);
  if (!index) return index.error();
  const IndexSchema schema(index->definition, index->generation);
  Result<NamePage> page = order.query.text.empty()
                              ? read_records(db, order, schema, limits, options)
                              : evaluate_query(db, order, schema, options);
  if (!page) return page;
  // I5: a drop or a quarantine removes rows from snapshots too.
  const Result<LocalIndex> still = built_index(db, order, {nullptr, options.mode});
  if (!still) return still.error();
  return page;
}

}  // namespace

std::uint32_t ArcMask::count() const {
  std::uint32_t count = 0;
  for (const char byte : bits_)
    count += static_cast<std::uint32_t>(std::popcount(static_cast<unsigned char>(byte)));
  return count;
}

Result<NamePage> read_names(engine::Db& db, const NameOrder& order, const NameLimits& limits,
                            ReadMode mode) {
  // Names first, then objects: of one state, so that none is missing.
  const std::shared_ptr<const engine::Snapshot> snapshot = db.snapshot();
  const engine::ReadOptions options{snapshot.get(), mode};
  const Result<bool> indexed = is_indexed(db, options);
  if (!indexed) return indexed.error();
  if (order.index != 0)
    return *indexed ? read_index(db, order, limits, options) : index_not_built();
  if (!*indexed)
    return Error{ErrorCode::unsupported, "the key index of this node is not complete yet"};
  if (!order.query.text.empty()) return evaluate_query(db, order, IndexSchema(), options);
  return read_rows(db, order, nullptr, limits, options);
}

}  // namespace ouro::kv
