// The position in a paged listing. Applications use it through Scan, Query and Members.
#pragma once

#include <ouro/sdk/outcome.hpp>

#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace ouro::sdk {

/// Follows the cursors of a listing, and remembers whether a page was read without some nodes. A
/// failed request does not move it, so the page can be requested again.
class Pager {
 public:
  Pager() = default;
  /// Starts at the page of `cursor`.
  explicit Pager(std::string cursor) : cursor_(std::move(cursor)) {}

  bool more() const { return more_; }
  /// Of the next page. Empty for the first page and after the last.
  const std::string& cursor() const { return cursor_; }
  /// The first Ouro-Missed of the pages so far; empty if none had it.
  const std::string& missed() const { return missed_; }
  /// The request target of the next page, given that of the first.
  std::string target(std::string first) const;

  /// Moves past the page in `response`. `cursor` is that of the next page; empty if there is none.
  template <class Response>
  void advance(const Response& response, std::string cursor) {
    if (missed_.empty()) missed_ = response.field("Ouro-Missed");
    cursor_ = std::move(cursor);
    more_ = !cursor_.empty();
  }
  /// Ends the listing early. cursor() stays valid.
  void stop() { more_ = false; }

  /// Takes the next item from `page`, or returns nothing at the end. While `page` is empty it calls
  /// `fetch()`, which calls advance() and returns the items of a page as an Outcome.
  template <class Element, class Fetch>
  Outcome<std::optional<Element>> next(std::deque<Element>& page, Fetch fetch) {
    while (page.empty() && more_) {
      Outcome<std::deque<Element>> fetched = fetch();
      if (!fetched) return fetched.error();
      page = *std::move(fetched);
    }
    if (page.empty()) return std::optional<Element>();
    std::optional<Element> item = std::move(page.front());
    page.pop_front();
    return item;
  }

 private:
  std::string cursor_;
  std::string missed_;
  bool more_ = true;
};

}  // namespace ouro::sdk
