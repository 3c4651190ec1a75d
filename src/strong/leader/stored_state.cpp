#include "strong/leader/stored_state.hpp"

#include "strong/leader/effects.hpp"
#include "strong/model/encoding.hpp"

#include <utility>

namespace ouro::strong {
namespace {

/// False if the row is malformed, or refers to a lease that does not exist.
bool restore_row(StoredState& stored, std::string_view key, const SharedBytes& value) {
  const auto kind = static_cast<RowKind>(key.front());
  if (kind == RowKind::split) {
    stored.split = from_bytes<SplitRow>(value);
    return stored.split.has_value();
  }
  if (kind == RowKind::index_state) return stored.indexes.restore(key, value);
  if (kind == RowKind::tables) {
    std::optional<TablesRow> row = from_bytes<TablesRow>(value);
    if (row) stored.tables = std::move(*row);
    return row.has_value();
  }
  if (kind == RowKind::stream) {
    std::optional<StreamRow> row = from_bytes<StreamRow>(value);
    if (row) stored.streams.restore(std::move(*row));
    return row.has_value();
  }
  if (kind == RowKind::hold) {
    std::optional<HoldRow> row = from_bytes<HoldRow>(value);
    if (row) stored.holds.push_back(std::move(*row));
    return row.has_value();
  }
  if (kind == RowKind::decision) {
    std::optional<DecisionRow> row =
        from_bytes<DecisionRow>(SharedBytes(std::string(value.view())));
    if (row) stored.decisions.push_back(std::move(*row));
    return row.has_value();
  }
  const std::optional<NumberedKey> id = split_row_key(key);
  if (!id) return false;
  if (kind == RowKind::pin) return restore_pin_row(stored.pins, *id, value);
  if (kind == RowKind::attachment)
    return stored.leases.restore_key(id->number, std::string(id->rest));
  if (kind == RowKind::lease) {
    std::optional<LeaseRow> row = from_bytes<LeaseRow>(value);
    if (row) stored.leases.restore(id->number, std::move(*row));
    return row.has_value();
  }
  std::optional<PlaceRow> row = from_bytes<PlaceRow>(value);
  if (!row || stored.leases.live(row->lease) == nullptr) return false;
  stored.locks.restore(id->number, std::move(*row));
  return true;
}

}  // namespace

Result<StoredState> load_stored_state(const Rows& rows) {
  StoredState stored;
  const std::string state_key = row_key(RowKind::state);
  const Result<std::optional<SharedBytes>> bytes = rows.get(state_key, {});
  if (!bytes) return bytes.error();
  if (!*bytes) return stored;  // every write includes this row, so the shard is empty
  if (const std::uint64_t version = format_of_state_row(**bytes); version > row_format_version)
    return Error{ErrorCode::unsupported, "the shard has row format " + std::to_string(version) +
                                             ", which needs a newer version of Ouro"};
  const std::optional<StateRow> state = from_bytes<StateRow>(**bytes);
  if (!state) return corrupt_row(state_key);
  stored.state = *state;

  const auto visit = [&stored](std::string_view key, const SharedBytes& value) {
    return restore_row(stored, key, value) ? ScanStep::next : ScanStep::corrupt;
  };
  for (const RowKind kind :
       {RowKind::split, RowKind::hold, RowKind::decision, RowKind::lease, RowKind::attachment,
        RowKind::index_state, RowKind::place, RowKind::tables, RowKind::pin, RowKind::stream}) {
    const Status scanned = scan_rows(rows, rows_of(kind), nullptr, visit);
    if (!scanned) return scanned.error();
  }
  return stored;
}

}  // namespace ouro::strong
