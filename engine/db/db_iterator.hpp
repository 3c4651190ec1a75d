// What a scan sees: of every key its newest visible version, unless that is a removal.
#pragma once

#include "engine/db.hpp"
#include "engine/db/scan_waste.hpp"
#include "engine/entry.hpp"
#include "engine/table/table_store.hpp"

#include <memory>

namespace ouro::engine {

struct ScanView {
  Range range;
  Sequence at_most = 0;
  std::shared_ptr<const void> pin;              ///< Keeps what the entries are read from.
  std::unique_ptr<DeadEntryCounter> dead = {};  ///< May be null. Refers to what `pin` keeps.
  /// From where separated values are read. Null: the scan returns their heads.
  const TableStore* values = nullptr;
  ReadMode mode = ReadMode::blocking;
};

/// Stands on the first entry of the range when made.
std::unique_ptr<Iterator> make_iterator(std::unique_ptr<EntryIterator> entries, ScanView view);

/// An iterator over nothing with this status.
std::unique_ptr<Iterator> make_failed_iterator(Error error);

}  // namespace ouro::engine
