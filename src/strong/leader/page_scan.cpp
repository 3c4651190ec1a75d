#include "strong/leader/page_scan.hpp"

#include "kv/scan/query_rows.hpp"
#include "kv/scan/record_fetcher.hpp"
#include "strong/leader/head_rows.hpp"
#include "strong/leader/index/index_page.hpp"
#include "strong/leader/key_remover.hpp"
#include "strong/leader/page_filler.hpp"
#include "strong/leader/reverse_scan.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/key_head.hpp"
#include "strong/row_heads.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// A page, and the item that exceeds it, fit well within this.
constexpr std::size_t fetched_bytes_max = 2 * listing_bytes_max;

/// Of a key that the snapshot is known to have.
Result<SharedBytes> next_whole_row(kv::RecordFetcher<const Rows>& fetcher) {
  Result<std::optional<SharedBytes>> row = fetcher.next();
  if (!row) return row.error();
  // A snapshot does not protect a dropped range.
  if (!*row) return Error{ErrorCode::closed, "the replica was removed during the scan"};
  return std::move(**row);
}

/// Reads one page of a list. Borrows its arguments.
class ListWalk {
 public:
  ListWalk(const Rows& rows, const PageCall& request, const PageSource& source,
           const StepTimer& timer)
      : rows_(rows), request_(request), source_(source), timer_(timer) {}

  /// `by_heads` scans heads, and looks large values up. So the bisection of a reverse scan reads a
  /// value at most once, and a value that was repaired after the snapshot is found.
  Steps<Outcome<Page>> run(bool by_heads) {
    const bool whole = request_.values && request_.step == PageStep::whole;
    const auto scan = request_.reverse ? scan_rows_in_reverse : scan_rows;
    const HeadRows heads(rows_);
    const auto each = [&](std::string_view key, const SharedBytes& stored) {
      if (ahead_.empty() && (!admits() || pauses_before(key))) return ScanStep::stop;
      ++passed_;
      if (whole && by_heads && (!ahead_.empty() || is_row_head(key, stored.view())))
        enqueue(key, stored);
      else
        visit(key, stored);
      return page_.more || failure_ ? ScanStep::stop : ScanStep::next;
    };
    while (true) {
      const Status scanned =
          scan(whole && !by_heads ? rows_ : heads, range_, source_.snapshot.get(), each);
      if (!scanned) co_return storage_failure(scanned.error());
      visit_queued();
      if (failure_) co_return *failure_;
      if (!std::exchange(paused_, false)) break;
      page_.more = !page_.items.empty() && timer_.is_late();
      if (page_.more) break;
      co_await end_of_step;
    }
    co_return std::move(page_);
  }

 private:
  /// Ends the page if it is full.
  bool admits() {
    page_.more = filler_.full() || (!page_.items.empty() && visited_ >= shard_page_visited_max);
    return !page_.more && !failure_;
  }

  bool pauses_before(std::string_view key) {
    if (passed_ < kv::fetched_group_max) return false;
    passed_ = 0;
    paused_ = timer_.step_is_over();
    if (paused_)
      (request_.reverse ? range_.end : range_.start) =
          kv::end_before(std::string(key), request_.reverse);
    return paused_;
  }

  void enqueue(std::string_view key, const SharedBytes& stored) {
    const bool is_head = stored.empty() || is_row_head(key, stored.view());
    if (is_head) values_.add(std::string(key), {});
    ahead_.emplace_back(key, is_head ? std::string_view() : stored.view());
    if (ahead_.size() >= std::min(kv::fetched_group_max, request_.items_max - page_.items.size()) ||
        stored.size() > kv::fetched_group_bytes_max / kv::fetched_group_max)
      visit_queued();
  }

  void visit_queued() {
    for (const auto& [key, stored] : std::exchange(ahead_, {})) {
      if (!admits()) return;
      if (!stored.empty())
        visit(key, SharedBytes(nullptr, stored));
      else if (const Result<SharedBytes> row = next_whole_row(values_))
        visit(key, *row);
      else
        failure_ = storage_failure(row.error());
    }
  }

  void visit(std::string_view key, const SharedBytes& stored) {
    visited_ += stored.size();
    if (!source_.owned.owns(key.substr(1))) return;
    std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) {
      failure_ = storage_failure(corrupt_row(key));
      return;
    }
    if (source_.ended && source_.ended->contains(row->lease)) return;
    if (is_overdue(row->expires, source_.arrived)) failure_ = overdue_key();
    const std::size_t size = row->value_size();
    if (!request_.values || !filler_.withholds(*row)) {
      row->partial_size = 0;
      row->value = request_.values ? SharedBytes(std::string(row->value.view())) : SharedBytes();
    }
    filler_.add(key.substr(1), std::move(*row), size);
  }

  const Rows& rows_;
  const PageCall& request_;
  const PageSource& source_;
  const StepTimer& timer_;
  engine::Range range_ = rows_of(request_.range);  // what is left
  kv::RecordFetcher<const Rows> values_{rows_,
                                        {.snapshot = source_.snapshot.get(), .fill_cache = false}};
  std::vector<std::pair<std::string, std::string>> ahead_;  // rows; values_ has the empty ones
  PageFiller filler_{request_, source_.time};
  Page& page_ = filler_.page();
  std::size_t visited_ = 0, passed_ = 0;  // bytes of the page, and rows since the timer was read
  bool paused_ = false;
  std::optional<Failure> failure_;
};

Steps<Outcome<Page>> scan_list_page(const Rows& rows, const PageCall& request,
                                    const PageSource& source, const StepTimer& timer) {
  for (bool by_heads = request.reverse;; by_heads = true) {
    ListWalk walk(rows, request, source, timer);
    Steps<Outcome<Page>> steps = walk.run(by_heads);
    while (!steps.resume()) co_await end_of_step;
    Outcome<Page> page = steps.finish();
    if (page || page.error().code != FailureCode::storage || by_heads) co_return page;
  }
}

/// The outline has checked the owner, the lease and the expiry of each key.
Steps<Outcome<Page>> fetch_page_values(const Rows& rows, const PageCall& request,
                                       const PageSource& source, const StepTimer& timer) {
  const Outcome<RowProjection> project = projection_of(request);
  if (!project) co_return project.error();
  Page page;
  page.items.reserve(request.keys.size());
  std::size_t bytes = 0;
  kv::RecordFetcher values(rows, {.snapshot = source.snapshot.get(), .fill_cache = false});
  for (const std::string& key : request.keys) values.add(row_key(RowKind::key, key), {});
  for (const std::string& key : request.keys) {
    if (values.between_groups() && timer.step_is_over()) {
      if (!page.items.empty() && timer.is_late()) break;
      co_await end_of_step;
    }
    const Result<SharedBytes> stored = next_whole_row(values);
    if (!stored) co_return storage_failure(stored.error());
    std::optional<KeyRow> row = decode_key_row(*stored);
    if (row) row = (*project)(std::move(*row));
    if (!row) co_return storage_failure(corrupt_row(row_key(RowKind::key, key)));
    row->partial_size = 0;
    page.items.push_back({.value = value_of(std::move(*row), source.time)});
    bytes += page_weight(request, page.items.back(), 0);
    if (bytes > fetched_bytes_max)
      co_return Failure{FailureCode::invalid_argument, "the requested values exceed a page"};
  }
  co_return page;
}

}  // namespace

Steps<Outcome<Page>> scan_page(const Rows& rows, const PageCall& request, const PageSource& source,
                               const StepTimer& timer) {
  if (request.step == PageStep::fetch) return fetch_page_values(rows, request, source, timer);
  if (request.index) return scan_index_page(rows, request, *request.index, source, timer);
  return scan_list_page(rows, request, source, timer);
}

}  // namespace ouro::strong
