#include "strong/model/index/page_merge.hpp"

#include "kv/scan/query_rows.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

/// Prefers one that waiting does not end, such as index_failed to index_building.
std::optional<Failure> failure_among(const std::vector<ShardResponse>& responses) {
  std::optional<Failure> found;
  for (const ShardResponse& response : responses) {
    const auto* const failure = std::get_if<Failure>(&response);
    if (failure != nullptr && (!found || !failure->retryable())) found = *failure;
  }
  return found;
}

}  // namespace

Outcome<MergedPage> merge_index_pages(std::vector<ShardResponse> responses, std::size_t limit,
                                      bool reverse) {
  if (auto failure = failure_among(responses)) return std::move(*failure);
  const auto precedes = [reverse](std::string_view a, std::string_view b) {
    return reverse ? b < a : a < b;
  };
  using Placed = std::pair<std::string_view, Listed*>;
  std::vector<Placed> order;
  MergedPage merged;
  IndexListing& listing = merged.listing;
  for (ShardResponse& response : responses) {
    auto* const page = std::get_if<Page>(&response);
    if (page == nullptr || !page->index || page->index->positions.size() != page->items.size())
      return Failure{FailureCode::timeout, "a shard's leader sent an incomplete page"};
    const PagePositions& found = *page->index;
    merged.examined += found.examined;
    if (page->more && (!listing.more || precedes(found.next, listing.next)))
      listing.next = found.next;
    listing.more = listing.more || page->more;
    for (std::size_t at = 0; at < page->items.size(); ++at)
      order.emplace_back(found.positions[at], &page->items[at]);
  }
  std::ranges::sort(order, precedes, &Placed::first);
  for (const auto& [position, item] : order) {
    if (listing.more && (position < listing.next) == reverse) break;
    if (listing.items.size() == limit) {
      listing.more = true;
      listing.next = kv::end_before(std::string(position), reverse);
      break;
    }
    listing.items.push_back(std::move(*item));
  }
  return merged;
}

}  // namespace ouro::strong
