// Lets a range-based for loop read a source that fetches pages, such as a Scan.
#pragma once

#include <ouro/sdk/outcome.hpp>

#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>

namespace ouro::sdk {

/// Yields each element of Source::next(). A failure is yielded once, and ends the iteration.
/// The source must outlive it.
template <class Source, class Element>
class PagedIterator {
 public:
  using value_type = Outcome<Element>;
  using difference_type = std::ptrdiff_t;

  explicit PagedIterator(Source& source) : source_(&source) { ++*this; }
  const Outcome<Element>& operator*() const { return *current_; }
  void operator++(int) { ++*this; }
  bool operator==(std::default_sentinel_t) const { return !current_; }

  PagedIterator& operator++() {
    const bool failed = current_ && current_->has_error();
    current_.reset();
    if (failed) return *this;
    Outcome<std::optional<Element>> element = source_->next();
    if (!element)
      current_.emplace(element.error());
    else if (*element)
      current_.emplace(std::move(**element));
    return *this;
  }

 private:
  Source* source_;
  std::optional<Outcome<Element>> current_;
};

}  // namespace ouro::sdk
