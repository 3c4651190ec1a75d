// Collects the items of a shard's page, up to the limits of its call. Pure.
#pragma once

#include "strong/leader/page_source.hpp"
#include "strong/model/page_budget.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::strong {

/// Borrows its call.
class PageFiller {
 public:
  /// `time`: as in PageSource.
  PageFiller(const PageCall& request, ShardTime time) : request_(request), time_(time) {
    if (request.index) page_.index.emplace();
    if (request.step == PageStep::outline) page_.outline.emplace();
  }

  Page& page() { return page_; }

  /// Never true of an empty page.
  [[nodiscard]] bool full() const {
    const std::size_t items = page_.items.size();
    if (items == 0) return false;
    if (items >= request_.items_max || bytes_ >= listing_bytes_max) return true;
    if (bytes_ < request_.bytes_max) return false;
    // The margin depends on the size of the items, which only the shard knows.
    return !page_.outline ||
           items >= share_with_margin(static_cast<double>(items * request_.bytes_max) /
                                      static_cast<double>(bytes_));
  }

  /// Whether add() would leave the value out.
  [[nodiscard]] bool withholds(const KeyRow& row) const {
    return page_.outline && (row.partial_size != 0 || row.value.size() > outlined_value_size_max);
  }

  /// `row` is what the client is shown, and `size` that of the stored value. Only the items of an
  /// index have a `position`.
  void add(std::string_view key, KeyRow row, std::uint64_t size, std::string_view position = {}) {
    std::size_t withheld = 0;
    if (withholds(row)) {
      withheld = row.value_size() + row.content_type.size() + row.meta.size();
      row = {.lease = row.lease};
    }
    page_.items.push_back({std::string(key), value_of(std::move(row), time_), size});
    if (page_.outline) page_.outline->withheld.push_back(static_cast<std::uint32_t>(withheld));
    if (page_.outline && page_.index) position.remove_suffix(key.size());
    if (page_.index) page_.index->positions.emplace_back(position);
    bytes_ += page_weight(request_, page_.items.back(), withheld) + position.size();
  }

 private:
  const PageCall& request_;
  ShardTime time_;
  Page page_;
  std::size_t bytes_ = 0;
};

}  // namespace ouro::strong
