// Filters and projects the items that a Query or a Scan examines, and writes its response. Pure.
#pragma once

#include "api/dynamodb/page_request.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// A page ends with the item that reaches this size, by DynamoDB's rules and before filtering.
constexpr std::size_t page_size_max = std::size_t{1} << 20;
/// Or this many stored bytes: an index with a small projection still reads whole items.
constexpr std::size_t page_stored_size_max = std::size_t{16} << 20;

/// Borrows its arguments.
class PageBuilder {
 public:
  PageBuilder(const PageRequest& request, const PagePlan& plan);

  bool full() const { return full_; }
  std::size_t examined() const { return examined_; }
  /// How many items to read next, judging by the sizes so far. The page must not be full.
  std::size_t wanted() const;
  /// How many bytes of a listing are likely to fill the page.
  std::size_t wanted_bytes() const;
  /// Examines the next item. False if `stored` is not an item. The page must not be full.
  /// `whole_size`: of the stored item, if `stored` is only its projection.
  [[nodiscard]] bool add(std::string_view stored, std::size_t whole_size = 0);
  /// Makes the page full. `stored` is the item that was added last. False if it is not an item.
  [[nodiscard]] bool end_after(std::string_view stored);
  /// The body. A page that is not full is the last.
  std::string finish() &&;

 private:
  /// Appends the item if it matches. Returns its size, or nothing if it is malformed.
  std::optional<std::size_t> examine(std::string_view stored);
  void append_item(const dynamodb::Item& item);

  const PageRequest& request_;
  const PagePlan& plan_;
  std::string out_ = "{";
  std::size_t examined_ = 0;
  std::size_t matched_ = 0;
  std::size_t size_ = 0;
  std::size_t stored_size_ = 0;
  bool full_ = false;
  std::optional<dynamodb::Item> last_key_;  // absent if no item can follow
};

}  // namespace ouro::api::ddb
