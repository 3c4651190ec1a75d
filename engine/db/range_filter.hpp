// What lies in a range of keys, and what is left without it.
#pragma once

#include "engine/common/file_meta.hpp"
#include "engine/db.hpp"
#include "engine/entry.hpp"

#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace ouro::engine {

inline bool is_empty(const Range& range) { return !range.end.empty() && range.end <= range.start; }

inline bool contains(const Range& range, std::string_view key) {
  return key >= range.start && (range.end.empty() || key < range.end);
}

/// True if the file may hold a key of the range.
inline bool overlaps(const FileMeta& file, const Range& range) {
  return file.largest >= range.start && (range.end.empty() || file.smallest < range.end);
}

/// True if all keys of the file are in the range.
inline bool covers(const Range& range, const FileMeta& file) {
  return contains(range, file.smallest) && contains(range, file.largest);
}

/// The same keys as ascending ranges that are not empty and do not touch each other.
std::vector<Range> coalesce(std::vector<Range> ranges);

/// Those of the coalesced `ranges` that overlap the file.
std::span<const Range> ranges_within(const FileMeta& file, std::span<const Range> ranges);

/// The entries of `entries` that are in none of the coalesced `ranges`, which it borrows. The
/// others are stepped over by a seek, so that their blocks are not read.
std::unique_ptr<EntryIterator> without_ranges(std::unique_ptr<EntryIterator> entries,
                                              std::span<const Range> ranges);

}  // namespace ouro::engine
