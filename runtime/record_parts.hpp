// Splits a key with many or large siblings over several restore requests, so that each request fits
// into the memory of a small node and ends within its deadline.
#pragma once

#include "runtime/backup_records.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro {

/// A part with one value may be larger.
constexpr std::size_t record_part_size_max = std::size_t{8} << 20;

/// How many of the record's oldest values, after the first `done` of them, fit into one part.
inline std::size_t values_in_part(const BackupRecord& record, std::size_t done) {
  std::size_t count = 0, size = 0;
  for (; done + count < record.values.size(); ++count) {
    const RecordValue& value = record.values[record.values.size() - 1 - done - count];
    size += value.bytes.size() + value.meta.size();
    if (count > 0 && size > record_part_size_max) break;
  }
  return count;
}

/// Whether the record has several parts.
inline bool needs_parts(const BackupRecord& record) {
  return values_in_part(record, 0) < record.values.size();
}

/// Encoded records of the same key, the oldest values first. The first that stores a value must
/// replace the key, and the others must be appended. After a failure, start again with the first.
inline std::vector<std::string> record_parts(const BackupRecord& record) {
  std::vector<std::string> parts;
  for (auto end = record.values.end(); end != record.values.begin();) {
    const auto done = static_cast<std::size_t>(record.values.end() - end);
    const auto begin = end - static_cast<std::ptrdiff_t>(values_in_part(record, done));
    append_record(parts.emplace_back(), {record.key, std::vector<RecordValue>(begin, end)});
    end = begin;
  }
  return parts;
}

}  // namespace ouro
