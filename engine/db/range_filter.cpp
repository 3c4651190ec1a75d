#include "engine/db/range_filter.hpp"

#include "engine/table/block.hpp"

#include <algorithm>
#include <utility>

namespace ouro::engine {
namespace {

/// Those of the coalesced `ranges` that end after `key`.
std::span<const Range> ranges_from(std::string_view key, std::span<const Range> ranges) {
  const auto is_before = [key](const Range& range) {
    return !range.end.empty() && range.end <= key;
  };
  return {std::ranges::partition_point(ranges, is_before), ranges.end()};
}

class OutsideIterator final : public EntryIterator {
 public:
  OutsideIterator(std::unique_ptr<EntryIterator> entries, std::span<const Range> ranges)
      : entries_(std::move(entries)), ranges_(ranges) {}

  void seek(std::string_view key, Sequence sequence) override {
    ended_ = false;
    entries_->seek(key, sequence);
    leave_range();
  }
  void seek_to_first() override {
    ended_ = false;
    entries_->seek_to_first();
    leave_range();
  }
  void next() override {
    entries_->next();
    leave_range();
  }
  bool valid() const override { return !ended_ && entries_->valid(); }
  Entry entry() const override { return entries_->entry(); }
  Status status() const override { return entries_->status(); }

 private:
  void leave_range() {
    while (valid()) {
      const std::string_view key = entries_->entry().key;
      const std::span<const Range> ahead = ranges_from(key, ranges_);
      if (ahead.empty() || key < ahead.front().start) return;
      if (ahead.front().end.empty())
        ended_ = true;
      else
        entries_->seek(ahead.front().end, sequence_max);
    }
  }

  std::unique_ptr<EntryIterator> entries_;
  std::span<const Range> ranges_;
  bool ended_ = false;
};

}  // namespace

std::vector<Range> coalesce(std::vector<Range> ranges) {
  std::ranges::sort(ranges, {}, &Range::start);
  std::vector<Range> joined;
  for (Range& range : ranges) {
    if (is_empty(range)) continue;
    if (!joined.empty() && joined.back().end.empty()) break;
    if (joined.empty() || joined.back().end < range.start)
      joined.push_back(std::move(range));
    else if (range.end.empty() || joined.back().end < range.end)
      joined.back().end = std::move(range.end);
  }
  return joined;
}

std::span<const Range> ranges_within(const FileMeta& file, std::span<const Range> ranges) {
  ranges = ranges_from(file.smallest, ranges);
  const auto starts_in_file = [&file](const Range& range) { return range.start <= file.largest; };
  return {ranges.begin(), std::ranges::partition_point(ranges, starts_in_file)};
}

std::unique_ptr<EntryIterator> without_ranges(std::unique_ptr<EntryIterator> entries,
                                              std::span<const Range> ranges) {
  return std::make_unique<OutsideIterator>(std::move(entries), ranges);
}

}  // namespace ouro::engine
