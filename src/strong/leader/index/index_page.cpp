#include "strong/leader/index/index_page.hpp"

#include "dynamodb/stored.hpp"
#include "kv/model/index/query.hpp"
#include "kv/model/index/query_plan.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/scan/query_rows.hpp"
#include "kv/scan/record_fetcher.hpp"
#include "strong/leader/key_remover.hpp"
#include "strong/leader/page_filler.hpp"
#include "strong/leader/reverse_scan.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "strong/model/key_head.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// What an index row and a key's row count toward shard_page_visited_max, besides their bytes.
constexpr std::size_t index_row_cost = 128, key_read_cost = 512;

Outcome<IndexStateRow> queryable_state(const Rows& rows, std::uint64_t id,
                                       const PageSource& source) {
  Failure building{FailureCode::index_building, "the index is still being built; retry later"};
  const std::string key = row_key(RowKind::index_state, id);
  const auto stored = rows.get(key, {.snapshot = source.snapshot.get()});
  if (!stored) return storage_failure(stored.error());
  const std::optional<SharedBytes>& bytes = *stored;
  if (!bytes) return building;
  std::optional<IndexStateRow> state = from_bytes<IndexStateRow>(*bytes);
  if (!state) return storage_failure(corrupt_row(key));
  const std::string& index = state->index->spec.name;
  if (state->phase == IndexPhase::building) return building;
  if (state->phase == IndexPhase::dropping)
    return Failure{FailureCode::unknown_index, "index " + index + " was dropped"};
  if (state->phase == IndexPhase::failed)
    return Failure{FailureCode::index_failed, "the unique index " + index +
                                                  " could not be built: correct the keys that its "
                                                  "status names, drop it and create it again"};
  return std::move(*state);
}

Failure inapplicable_query() {
  return {FailureCode::bad_query, "the shard cannot apply the query to this index"};
}

KeyRow row_of_match(const KeyRow& row, std::string result) {
  return {.etag = row.etag, .lease = row.lease, .value = SharedBytes(std::move(result))};
}

/// The receiver reports a value that is no item.
KeyRow with_attributes(KeyRow row, const std::vector<std::string>& attributes) {
  if (attributes.empty()) return row;
  if (std::optional<std::string> part = dynamodb::project_stored(row.value.view(), attributes))
    row.value = SharedBytes(*std::move(part));
  return row;
}

class IndexWalk {
 public:
  struct Parts {
    const Rows& rows;
    const PageCall& request;
    const IndexRange& wanted;
    const PageSource& source;
    const IndexStateRow& state;
    const StepTimer& timer;
  };

  explicit IndexWalk(Parts parts) : with_(parts), bounds_{parts.wanted.start, parts.wanted.end} {}

  Steps<Outcome<Page>> run() {
    std::vector<kv::PositionRange> ranges(1, bounds_);
    if (!with_.wanted.query.empty()) ranges = plan_query();
    if (with_.request.reverse) std::ranges::reverse(ranges);
    while (true) {
      walk(ranges);
      if (failure_) co_return std::move(*failure_);
      if (!page_.more || is_full() || with_.timer.is_late()) break;
      (with_.request.reverse ? bounds_.end : bounds_.start) = std::exchange(found_.next, {});
      page_.more = step_is_over_ = false;
      co_await end_of_step;
    }
    co_return std::move(page_);
  }

 private:
  /// Until the page is complete or the step is over.
  void walk(std::vector<kv::PositionRange>& ranges) {
    for (kv::PositionRange& range : ranges) {
      range.intersect(bounds_);
      for_each_row(range, with_.request.reverse, [this](ParsedIndexRow row, bool owned) {
        while (!stopped() && !oversized_.empty() && precedes(oversized_.back(), row))
          visit_oversized();
        visit(std::move(row), owned);
        return true;
      });
    }
    while (!stopped() && !oversized_.empty()) visit_oversized();
    examine_queued();
  }

  bool is_full() const { return filler_.full() || visited_ >= shard_page_visited_max; }
  bool stopped() const { return page_.more || failure_.has_value(); }
  bool precedes(const ParsedIndexRow& a, const ParsedIndexRow& b) const {
    return with_.request.reverse ? b.entry.position < a.entry.position
                                 : a.entry.position < b.entry.position;
  }

  /// `each` also learns whether the row's key is this shard's and in the range. False ends the
  /// scan.
  void for_each_row(const kv::PositionRange& range, bool reverse,
                    const std::function<bool(ParsedIndexRow, bool)>& each) {
    if (stopped() || range.empty()) return;
    const auto step = [&](std::string_view key, const SharedBytes& value) {
      std::optional<ParsedIndexRow> row = parse_index_row(key, value.view());
      if (!row) return ScanStep::corrupt;
      const bool owned =
          with_.source.owned.owns_row(key) && with_.request.range.contains(row->key());
      return each(std::move(*row), owned) && !stopped() ? ScanStep::next : ScanStep::stop;
    };
    const auto scan = reverse ? scan_rows_in_reverse : scan_rows;
    const Status scanned =
        scan(with_.rows, index_rows_between(with_.wanted.index, range.start, range.end),
             with_.source.snapshot.get(), step);
    if (!scanned) failure_ = storage_failure(scanned.error());
  }

  kv::PositionRange marked_with(std::string_view marker) const {
    const std::string start = with_.wanted.partition + std::string(marker);
    return {start, kv::prefix_end(start)};
  }

  std::vector<kv::PositionRange> plan_query() {
    kv::Outcome<kv::QueryBody> parsed = kv::parse_query(with_.wanted.query);
    const JsonSchema* const schema = with_.state.index->json();
    if (!parsed || schema == nullptr) {
      failure_ = inapplicable_query();
      return {};
    }
    query_ = *std::move(parsed);
    plan_ = std::make_unique<kv::QueryPlan>(std::exchange(query_.where, {}), schema->rows(),
                                            with_.request.reverse);
    place_oversized();
    bool correlated = false;
    if (plan_->depends_on_correlation())
      for_each_row(marked_with(kv::correlated_marker), false, [&](const ParsedIndexRow&, bool) {
        correlated = true;
        return false;
      });
    std::vector<kv::PositionRange> ranges = plan_->ranges(correlated);
    for (kv::PositionRange& range : ranges)
      range = {with_.wanted.partition + range.start, with_.wanted.partition + range.end};
    return ranges;
  }

  /// Finds where the keys that have a marker instead of rows are listed.
  void place_oversized() {
    std::size_t keys = 0;
    for_each_row(marked_with({&kv::oversized_marker, 1}), false,
                 [&](const ParsedIndexRow& marker, bool owned) {
                   if (!owned) return true;
                   if (++keys > kv::oversized_reads_max || visited_ > kv::oversized_read_bytes_max)
                     failure_ = Failure{FailureCode::too_many,
                                        "too many keys are too large for index " +
                                            with_.state.index->spec.name +
                                            ": shrink or delete those that its status names"};
                   keys_.add(row_key(RowKind::key, marker.key()), {});
                   const KeyRow row = read_key(marker.key());
                   std::string position = listed_position(marker.key(), row);
                   if (!position.empty() && bounds_.contains(position))
                     oversized_.push_back({{std::move(position)}, marker.key_size});
                   return true;
                 });
    std::ranges::sort(oversized_, [this](const ParsedIndexRow& a, const ParsedIndexRow& b) {
      return precedes(b, a);
    });
    visited_ = 0;  // every page reads these keys, and must still advance
  }

  /// Takes the next row of keys_. Its ETag is 0 if the key is absent, or cannot be read.
  KeyRow read_key(std::string_view key) {
    const Result<std::optional<SharedBytes>> stored = keys_.next();
    if (!stored) failure_ = storage_failure(stored.error());
    const std::optional<SharedBytes> bytes = stored ? *stored : std::nullopt;
    if (!bytes) return {};
    visited_ += key_read_cost + bytes->size();
    std::optional<KeyRow> row = decode_key_row(*bytes);
    if (!row) failure_ = storage_failure(corrupt_row(row_key(RowKind::key, key)));
    if (!row || (with_.source.ended && with_.source.ended->contains(row->lease))) return {};
    return std::move(*row);
  }

  /// Empty if the key does not match the query. Leaves its value in `document_`.
  std::string listed_position(std::string_view key, const KeyRow& row) {
    if (!document_.parse_object(row.value.view())) return {};
    const std::optional<std::string> tuple = plan_->listed_tuple(document_);
    return tuple ? (with_.wanted.partition + *tuple).append(key) : std::string();
  }

  bool is_listed_at(const ParsedIndexRow& at, const KeyRow& row) {
    if (plan_) {
      const std::string position = listed_position(at.key(), row);
      if (position == at.entry.position) return true;
      listed_elsewhere_.emplace(at.key(), position);
      return false;
    }
    // Only a forced recovery can leave the rows of another version.
    if (with_.state.recovered_era == 0) return true;
    return document_.parse_object(row.value.view()) &&
           std::ranges::count(with_.state.index->schema->entries_of(at.key(), document_),
                              at.entry.position, &IndexEntry::position) > 0;
  }

  bool may_list(const IndexEntry& entry) const {
    if (!plan_) return true;
    const std::optional<kv::RowLinks> links = kv::RowLinks::decode(entry.detail);
    return !links ||
           plan_->may_list(std::string_view(entry.position).substr(with_.wanted.partition.size()),
                           *links);
  }

  /// Whether the index row shows that its key is listed there, and the key's head shows its size.
  bool is_outlined_by_head(const IndexEntry& entry) const {
    if (!page_.outline || with_.state.recovered_era != 0) return false;
    if (!plan_) return with_.request.attributes.empty();
    return !query_.fields && !query_.aggregation && entry.detail.empty() &&
           plan_->proves_match(
               std::string_view(entry.position).substr(with_.wanted.partition.size()));
  }

  /// Ends the page before `row` if it is full, or if the step is over.
  bool admits(const ParsedIndexRow& row) {
    if (stopped()) return false;
    page_.more = is_full() || step_is_over_;
    if (page_.more) found_.next = kv::end_before(row.entry.position, with_.request.reverse);
    return !page_.more;
  }

  bool is_listed_elsewhere(const ParsedIndexRow& at) const {
    const auto known = listed_elsewhere_.find(at.key());
    return known != listed_elsewhere_.end() && known->second != at.entry.position;
  }

  void visit(ParsedIndexRow row, bool owned) {
    if (!admits(row)) return;
    std::optional<ByteSlice> body;
    if (owned && may_list(row.entry) && !is_listed_elsewhere(row))
      body = is_outlined_by_head(row.entry) ? no_bytes : ByteSlice();
    enqueue(std::move(row), body);
  }

  void visit_oversized() {
    if (!admits(oversized_.back())) return;
    enqueue(std::move(oversized_.back()), ByteSlice());
    oversized_.pop_back();
  }

  /// `body`: what to read of the row's key, if anything.
  void enqueue(ParsedIndexRow row, std::optional<ByteSlice> body) {
    if (body && !rows_suffice_) keys_.add(row_key(RowKind::key, row.key()), *body);
    ahead_.emplace_back(std::move(row), body.has_value());
    // As many as would fill the page, and more once keys have failed to match.
    const std::size_t wanted =
        std::max<std::size_t>(with_.request.items_max, found_.examined) - page_.items.size();
    if (ahead_.size() < std::min(wanted, kv::fetched_group_max)) return;
    examine_queued();
    step_is_over_ = with_.timer.step_is_over();
  }

  void examine_queued() {
    for (const auto& [row, is_read] : ahead_) {
      if (!admits(row)) break;
      visited_ += index_row_cost + row.entry.position.size();
      if (is_read) examine(row);
    }
    ahead_.clear();
  }

  void examine(const ParsedIndexRow& at) {
    if (is_listed_elsewhere(at)) return keys_.skip();
    ++found_.examined;
    if (rows_suffice_) return filler_.add(at.key(), {}, 0, at.entry.position);
    KeyRow row = read_key(at.key());
    const std::size_t size = row.value_size();
    const bool unread = row.value.size() < size;
    if (row.etag == 0 || (!unread && !is_listed_at(at, row))) return;
    if (is_overdue(row.expires, with_.source.arrived)) failure_ = overdue_key();
    if (!unread) {
      row.partial_size = 0;
      row = plan_ ? row_of_match(row, result_of_match())
                  : with_attributes(std::move(row), with_.request.attributes);
    }
    filler_.add(at.key(), std::move(row), size, at.entry.position);
  }

  std::string result_of_match() {
    if (!query_.aggregation) return query_.shown_part(document_);
    const Result<QueryTotals> totals = query_.aggregation->of(document_);
    if (totals) return query_.aggregation->encode(*totals);
    failure_ = Failure{FailureCode::too_many, totals.error().message};
    return {};
  }

  const Parts with_;
  // The items of a table have no lease or TTL of the bucket, so each row stands for a live item.
  const bool rows_suffice_ = lists_positions(with_.request) && with_.state.recovered_era == 0 &&
                             with_.state.index->spec.kind == IndexSpec::Kind::table;
  kv::PositionRange bounds_;  // what is left
  kv::RecordFetcher<const Rows> keys_{with_.rows, {.snapshot = with_.source.snapshot.get()}};
  std::vector<std::pair<ParsedIndexRow, bool>>
      ahead_;  // not examined yet; true if keys_ has its key
  bool step_is_over_ = false;
  kv::QueryBody query_;
  std::unique_ptr<kv::QueryPlan> plan_;    // null for a scan
  std::vector<ParsedIndexRow> oversized_;  // matches that are still ahead, the nearest last
  // The listed_position() of keys that were read at another row, so that a key with a long array is
  // not read for each element. shard_page_visited_max bounds it.
  std::map<std::string, std::string, std::less<>> listed_elsewhere_;
  JsonTree document_;
  std::size_t visited_ = 0;
  PageFiller filler_{with_.request, with_.source.time};
  Page& page_ = filler_.page();
  PagePositions& found_ = *page_.index;
  std::optional<Failure> failure_;
};

}  // namespace

Steps<Outcome<Page>> scan_index_page(const Rows& rows, const PageCall& request,
                                     const IndexRange& wanted, const PageSource& source,
                                     const StepTimer& timer) {
  const Outcome<IndexStateRow> state = queryable_state(rows, wanted.index, source);
  if (!state) co_return state.error();
  IndexWalk walk({rows, request, wanted, source, *state, timer});
  Steps<Outcome<Page>> steps = walk.run();
  while (!steps.resume()) co_await end_of_step;
  co_return steps.finish();
}

Outcome<RowProjection> projection_of(const PageCall& request) {
  if (!request.index || request.index->query.empty())
    return RowProjection(
        [&request](KeyRow row) { return with_attributes(std::move(row), request.attributes); });
  kv::Outcome<kv::QueryBody> parsed = kv::parse_query(request.index->query);
  if (!parsed || parsed->aggregation) return inapplicable_query();
  return RowProjection([query = *std::move(parsed)](const KeyRow& row) -> std::optional<KeyRow> {
    JsonTree document;
    if (!document.parse_object(row.value.view())) return std::nullopt;
    return row_of_match(row, query.shown_part(document));
  });
}

}  // namespace ouro::strong
