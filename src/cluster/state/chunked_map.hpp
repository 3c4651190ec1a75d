// An ordered map whose copies share everything but the chunks that they change.
//
// SharedMap copies all entries at the first change. This one suits a large map that changes one
// entry at a time: a change copies one chunk and the list of chunks.
#pragma once

#include "base/check.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::cluster {

/// Reads as a std::map by name. A change invalidates iterators and references. One thread may
/// change its copy while others read theirs, if it keeps the one that it copied until it is done.
///
/// A `Summary` describes all entries; see summary(). It has add(const Entry&) and
/// merge(const Summary&), which are called in the order of the names.
template <class Value, class Summary = std::monostate>
class ChunkedMap {
 public:
  using key_type = std::string;
  using Entry = std::pair<std::string, Value>;
  static constexpr std::size_t chunk_size_max = 128;

 private:
  /// A vector with a cached summary, which its copies do not inherit.
  template <class Element>
  struct Part : std::vector<Element> {
    using std::vector<Element>::vector;

    std::mutex mutex;  // guards `summary` while the part is shared
    std::optional<Summary> summary;
  };
  using Chunk = Part<Entry>;  // sorted, and never empty
  using Chunks = Part<std::shared_ptr<Chunk>>;

 public:
  class Iterator {
   public:
    using iterator_category = std::bidirectional_iterator_tag;
    using value_type = Entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const Entry*;
    using reference = const Entry&;

    Iterator() = default;

    reference operator*() const { return (*(*chunks_)[chunk_])[index_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() {
      if (++index_ == (*chunks_)[chunk_]->size()) *this = Iterator(chunks_, chunk_ + 1, 0);
      return *this;
    }
    Iterator& operator--() {
      if (index_ == 0) index_ = (*chunks_)[--chunk_]->size();
      --index_;
      return *this;
    }
    Iterator operator++(int) { return std::exchange(*this, std::next(*this)); }
    Iterator operator--(int) { return std::exchange(*this, std::prev(*this)); }
    bool operator==(const Iterator&) const = default;

   private:
    friend class ChunkedMap;
    Iterator(const Chunks* chunks, std::size_t chunk, std::size_t index)
        : chunks_(chunks), chunk_(chunk), index_(index) {}

    const Chunks* chunks_ = nullptr;
    std::size_t chunk_ = 0;
    std::size_t index_ = 0;
  };

  Iterator begin() const { return {chunks_.get(), 0, 0}; }
  Iterator end() const { return {chunks_.get(), chunks_->size(), 0}; }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  Iterator find(std::string_view name) const {
    if (empty()) return end();
    const std::size_t at = chunk_for(name);
    const Chunk& chunk = *(*chunks_)[at];
    const std::size_t index = index_in(chunk, name);
    const bool found = index < chunk.size() && chunk[index].first == name;
    return found ? Iterator(chunks_.get(), at, index) : end();
  }
  bool contains(std::string_view name) const { return find(name) != end(); }
  /// The entry must exist.
  const Value& at(std::string_view name) const {
    const Iterator found = find(name);
    check(found != end());
    return found->second;
  }

  /// The same for all copies that have not changed, for as long as it is held.
  std::shared_ptr<const void> identity() const { return chunks_; }

  /// Valid until the next change. After a change, only the entries of changed chunks are read.
  const Summary& summary() const {
    const std::lock_guard lock(chunks_->mutex);
    if (chunks_->summary) return *chunks_->summary;
    Summary& all = chunks_->summary.emplace();
    for (const std::shared_ptr<Chunk>& chunk : *chunks_) all.merge(summary_of(*chunk));
    return all;
  }

  /// Calls `visit(name)` for each entry that only one of the two maps has, or that differs between
  /// them. It skips the chunks that they share.
  template <class Visit>
  void for_each_difference(const ChunkedMap& other, Visit visit) const {
    Iterator ours = begin(), theirs = other.begin();
    while (ours != end() && theirs != other.end()) {
      if ((*chunks_)[ours.chunk_] == (*other.chunks_)[theirs.chunk_]) {
        ours = {chunks_.get(), ours.chunk_ + 1, 0};
        theirs = {other.chunks_.get(), theirs.chunk_ + 1, 0};
        continue;
      }
      const int order = ours->first.compare(theirs->first);
      if (order != 0 || ours->second != theirs->second) visit((order < 0 ? ours : theirs)->first);
      if (order <= 0) ++ours;
      if (order >= 0) ++theirs;
    }
    for (; ours != end(); ++ours) visit(ours->first);
    for (; theirs != other.end(); ++theirs) visit(theirs->first);
  }

  /// Adds a default value if there is no entry. Do not write to the result after the map was copied
  /// or summarized.
  Value& operator[](const std::string& name) {
    Chunks& chunks = unshared(chunks_);
    if (chunks.empty()) chunks.push_back(std::make_shared<Chunk>());
    if (const std::size_t at = chunk_for(name); chunks[at]->size() == chunk_size_max) split(at);
    Chunk& chunk = unshared(chunks[chunk_for(name)]);
    auto place = iterator_at(chunk, index_in(chunk, name));
    if (place == chunk.end() || place->first != name) {
      place = chunk.emplace(place, name, Value());
      ++size_;
    }
    return place->second;
  }

  /// Returns whether there was such an entry.
  bool erase(std::string_view name) {
    const Iterator found = find(name);
    if (found == end()) return false;
    Chunks& chunks = unshared(chunks_);
    Chunk& chunk = unshared(chunks[found.chunk_]);
    chunk.erase(iterator_at(chunk, found.index_));
    if (chunk.empty()) chunks.erase(iterator_at(chunks, found.chunk_));
    --size_;
    return true;
  }

  /// Erases the entries for which `unwanted(entry)` is true, and returns their number.
  template <class Predicate>
  std::size_t erase_if(Predicate unwanted) {
    const std::size_t before = size_;
    Chunks& chunks = unshared(chunks_);
    for (std::shared_ptr<Chunk>& chunk : chunks)
      if (std::ranges::any_of(*chunk, unwanted)) size_ -= std::erase_if(unshared(chunk), unwanted);
    std::erase_if(chunks, [](const std::shared_ptr<Chunk>& chunk) { return chunk->empty(); });
    return before - size_;
  }

 private:
  template <class Element>
  static Part<Element>& unshared(std::shared_ptr<Part<Element>>& part) {
    if (part.use_count() > 1) part = std::make_shared<Part<Element>>(part->cbegin(), part->cend());
    part->summary.reset();
    return *part;
  }

  static const Summary& summary_of(Chunk& chunk) {
    const std::lock_guard lock(chunk.mutex);
    if (chunk.summary) return *chunk.summary;
    Summary& all = chunk.summary.emplace();
    for (const Entry& entry : chunk) all.add(entry);
    return all;
  }

  template <class Vector>
  static auto iterator_at(Vector& vector, std::size_t index) {
    return vector.begin() + static_cast<std::ptrdiff_t>(index);
  }

  static std::size_t index_in(const Chunk& chunk, std::string_view name) {
    const auto before = [name](const Entry& entry) { return entry.first < name; };
    return static_cast<std::size_t>(std::ranges::partition_point(chunk, before) - chunk.begin());
  }

  /// The first chunk that ends at or after `name`, or else the last.
  std::size_t chunk_for(std::string_view name) const {
    const auto before = [name](const auto& chunk) { return chunk->back().first < name; };
    const auto found = std::partition_point(chunks_->begin(), chunks_->end() - 1, before);
    return static_cast<std::size_t>(found - chunks_->begin());
  }

  void split(std::size_t at) {
    Chunk& lower = unshared((*chunks_)[at]);
    const auto middle = iterator_at(lower, lower.size() / 2);
    auto upper = std::make_shared<Chunk>(std::make_move_iterator(middle),
                                         std::make_move_iterator(lower.end()));
    lower.erase(middle, lower.end());
    lower.shrink_to_fit();
    chunks_->insert(iterator_at(*chunks_, at + 1), std::move(upper));
  }

  std::shared_ptr<Chunks> chunks_ = std::make_shared<Chunks>();
  std::size_t size_ = 0;
};

}  // namespace ouro::cluster
