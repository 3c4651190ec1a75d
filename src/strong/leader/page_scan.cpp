#include "strong/leader/page_scan.hpp"

#include "strong/leader/head_rows.hpp"
#include "strong/leader/index/index_page.hpp"
#include "strong/leader/key_remover.hpp"
#include "strong/leader/page_filler.hpp"
#include "strong/leader/reverse_scan.hpp"
#include "strong/model/key_head.hpp"
#include "strong/row_heads.hpp"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// A page, and the item that exceeds it, fit well within this.
constexpr std::size_t fetched_bytes_max = 2 * listing_bytes_max;

/// Of a key that the snapshot is known to have.
Result<SharedBytes> read_whole_row(const Rows& rows, std::string_view key,
                                   const engine::Snapshot* snapshot) {
  Result<std::optional<SharedBytes>> row =
      rows.get(key, {.snapshot = snapshot, .fill_cache = false});
  if (!row) return row.error();
  // A snapshot does not protect a dropped range.
  if (!*row) return Error{ErrorCode::closed, "the replica was removed during the scan"};
  return std::move(**row);
}

/// Scans heads, and gets each large value by itself. So the bisection of a reverse scan reads a
/// value at most once, and a value that was repaired after the snapshot is found.
Status scan_values_by_heads(
    const Rows& rows, const PageCall& request, const engine::Snapshot* snapshot,
    const std::function<ScanStep(std::string_view, const SharedBytes&)>& visit) {
  Status fetched;
  const auto visit_whole = [&](std::string_view key, const SharedBytes& stored) {
    if (!is_row_head(key, stored.view())) return visit(key, stored);
    const Result<SharedBytes> row = read_whole_row(rows, key, snapshot);
    if (row) return visit(key, *row);
    fetched = row.error();
    return ScanStep::stop;
  };
  const auto scan = request.reverse ? scan_rows_in_reverse : scan_rows;
  const Status scanned = scan(HeadRows(rows), rows_of(request.range), snapshot, visit_whole);
  return scanned ? fetched : scanned;
}

Outcome<Page> scan_list_page(const Rows& rows, const PageCall& request, const PageSource& source,
                             bool by_heads) {
  PageFiller filler(request, source.time);
  Page& page = filler.page();
  std::size_t visited = 0;
  bool overdue = false;
  const auto visit = [&](std::string_view key, const SharedBytes& stored) {
    page.more = filler.full() || (!page.items.empty() && visited >= shard_page_visited_max);
    if (page.more) return ScanStep::stop;
    visited += stored.size();
    if (!source.owned.owns(key.substr(1))) return ScanStep::next;
    std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) return ScanStep::corrupt;
    if (source.ended && source.ended->contains(row->lease)) return ScanStep::next;
    overdue = is_overdue(row->expires, source.arrived);
    if (overdue) return ScanStep::stop;
    const std::size_t size = row->value_size();
    if (!request.values || !filler.withholds(*row)) {
      row->partial_size = 0;
      row->value = request.values ? SharedBytes(std::string(row->value.view())) : SharedBytes();
    }
    filler.add(key.substr(1), std::move(*row), size);
    return ScanStep::next;
  };
  const bool whole = request.values && request.step == PageStep::whole;
  const auto scan = request.reverse ? scan_rows_in_reverse : scan_rows;
  const HeadRows heads(rows);
  const Status scanned =
      whole && by_heads
          ? scan_values_by_heads(rows, request, source.snapshot.get(), visit)
          : scan(whole ? rows : heads, rows_of(request.range), source.snapshot.get(), visit);
  if (!scanned) return storage_failure(scanned.error());
  if (overdue) return overdue_key();
  return std::move(page);
}

/// The outline has checked the owner, the lease and the expiry of each key.
Outcome<Page> fetch_page_values(const Rows& rows, const PageCall& request,
                                const PageSource& source) {
  const Outcome<RowProjection> project = projection_of(request);
  if (!project) return project.error();
  Page page;
  page.items.reserve(request.keys.size());
  std::size_t bytes = 0;
  for (const std::string& key : request.keys) {
    const std::string row_name = row_key(RowKind::key, key);
    const Result<SharedBytes> stored = read_whole_row(rows, row_name, source.snapshot.get());
    if (!stored) return storage_failure(stored.error());
    std::optional<KeyRow> row = decode_key_row(*stored);
    if (row) row = (*project)(std::move(*row));
    if (!row) return storage_failure(corrupt_row(row_name));
    row->partial_size = 0;
    page.items.push_back({.value = value_of(std::move(*row), source.time)});
    bytes += page_weight(request, page.items.back(), 0);
    if (bytes > fetched_bytes_max)
      return Failure{FailureCode::invalid_argument, "the requested values exceed a page"};
  }
  return page;
}

}  // namespace

Outcome<Page> scan_page(const Rows& rows, const PageCall& request, const PageSource& source) {
  if (request.step == PageStep::fetch) return fetch_page_values(rows, request, source);
  if (request.index) return scan_index_page(rows, request, *request.index, source);
  Outcome<Page> page = scan_list_page(rows, request, source, request.reverse);
  if (page || page.error().code != FailureCode::storage || request.reverse) return page;
  return scan_list_page(rows, request, source, true);
}

}  // namespace ouro::strong
