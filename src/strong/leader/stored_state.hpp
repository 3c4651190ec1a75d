// Loads what a new leader keeps in memory.
#pragma once

#include "strong/leader/cut/logged_pins.hpp"
#include "strong/model/index/index_catalog.hpp"
#include "strong/model/leases.hpp"
#include "strong/model/locks.hpp"
#include "strong/model/log/stream_table.hpp"
#include "strong/model/logged_tables.hpp"
#include "strong/model/rows.hpp"
#include "strong/model/split_records.hpp"

#include <optional>
#include <vector>

namespace ouro::strong {

struct StoredState {
  StateRow state{};
  std::optional<SplitRow> split{};
  std::vector<HoldRow> holds{};
  std::vector<DecisionRow> decisions{};
  LeaseTable leases{};
  LockTable locks{};
  TablesRow tables{};
  StreamTable streams{};
  IndexCatalog indexes{};
  std::vector<LoggedPins::Pin> pins{};
};

/// May wait for the disk. Errors: those of the engine, corruption, and unsupported for a later
/// format.
Result<StoredState> load_stored_state(const Rows& rows);

}  // namespace ouro::strong
