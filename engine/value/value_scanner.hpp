// Reads separated values in key order, for scans, compactions and repairs.
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"
#include "engine/entry.hpp"
#include "engine/table/table_store.hpp"
#include "engine/value/value_file.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace ouro::engine {

/// Each value file is in key order, so a scan advances through several files at once. This reads
/// ahead in each of them, and caches only dictionaries. A result is valid until the next call. For
/// one thread at a time.
class ValueScanner {
 public:
  /// `entries`, if any, is where the pointers come from. Its next values are read concurrently.
  explicit ValueScanner(const TableStore& store, ReadMode mode = ReadMode::blocking,
                        const EntryIterator* entries = nullptr)
      : store_(store), mode_(mode), entries_(entries) {}

  /// The whole value.
  Result<std::string_view> read(const ValuePointer& pointer);

  struct Stored {
    const ValueFile* file = nullptr;
    std::string_view chunks;  ///< Not checked yet.
  };
  Result<Stored> read_stored(const ValuePointer& pointer);

 private:
  struct Window {
    std::shared_ptr<ValueFile> file;
    std::uint64_t offset = 0;  // of `bytes`
    std::string bytes;
    std::uint64_t consumed = 0;
  };

  Result<Window*> window_of(std::uint64_t file);
  Status read_file(const ValueFile& file, std::uint64_t offset, std::span<char> into) const;
  /// False if the value is better read by itself.
  bool read_ahead(Window& window, const ValuePointer& pointer);

  const TableStore& store_;
  ReadMode mode_;
  const EntryIterator* entries_;
  std::map<std::uint64_t, Window> windows_;
  std::size_t buffered_ = 0;  // in all windows
  std::string stored_, value_;
  SharedBytes large_value_;
};

}  // namespace ouro::engine
