// What does anti-entropy know of a single key?
#include "kv/repair/anti_entropy.hpp"
#include "kv/repair/dot_log.hpp"
#include "runtime/on_lane.hpp"

#include <utility>

namespace ouro::kv {
namespace {

/// The log of an arc is this long only while an owner is away.
constexpr std::size_t rows_read = 100'000;
/// More than anybody reads.
constexpr std::size_t writes_shown = 100;

}  // namespace

Task<Result<KeyNotes>> AntiEntropy::notes(NotesOrder order) {
  KeyNotes notes;
  notes.last_repair = parts_.home.state().repaired.last(order.data_key);
  notes.repairs_since = parts_.home.state().repaired.since();
  auto work = [&db = parts_.db, order = std::move(order)] {
    return logged_writes(db, order.arc, order.data_key, {rows_read, writes_shown});
  };
  auto reading = on_lane<LoggedWrites>(parts_.lane, std::move(work));
  Result<LoggedWrites> found = co_await std::move(reading);
  if (!found) co_return found.error();
  notes.logged = std::move(found->dots);
  notes.log_read = found->all;
  co_return notes;
}

}  // namespace ouro::kv
