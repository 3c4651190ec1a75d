#include "engine/db/flusher.hpp"

#include "engine/common/file_names.hpp"
#include "engine/compaction/flush.hpp"

#include <memory>

namespace ouro::engine {

Flusher::Flusher(const DbConfig& config, const Parts& parts)
    : config_(config),
      store_(parts.store),
      state_(parts.state),
      errors_(parts.errors),
      versions_(parts.versions),
      compactions_(parts.compactions) {}

void Flusher::schedule() {
  if (errors_.is_unusable(LogKind::manifest)) return;
  if (state_.waiting_memtables(std::memory_order_seq_cst) == 0) return;
  if (!scheduled_.exchange(true)) config_.post(config_.lanes.flush, [this] { flush_job(); });
}

void Flusher::flush_job() {
  scheduled_.store(false);
  const Status flushed = flush_one();
  errors_.note_background_error(flushed);
  // After an error the next refused commit tries again; trying at once would only spin.
  if (!flushed) return;
  schedule();
  compactions_.schedule();
}

Status Flusher::flush_one() {
  const std::lock_guard lock(mutex_);
  if (errors_.is_unusable(LogKind::manifest)) return errors_.closed();
  const auto present = state_.share();
  if (present->waiting.empty()) return {};
  const std::shared_ptr<Generation> oldest = present->waiting.back();
  VersionEdit edit;
  Status flushed = write_tables(store_, *oldest->memtable, state_.retention(), edit);
  // What is in memory is wrong and would be served; the log, which has it right, must stay.
  if (!flushed && flushed.error().code == ErrorCode::corruption)
    return errors_.fail(flushed.error());
  if (flushed) flushed = versions_.install(edit, oldest.get());
  if (!flushed) return flushed;
  flushes_.add();
  for (const std::uint64_t number : oldest->logs)
    static_cast<void>(store_.files.remove(log_path(store_.directory, number)));
  return {};
}

// A flush that cannot fit would only fill the disk again each time it is retried. Compression may
// shrink the memtable, hence the half.
bool Flusher::may_fit() const {
  const auto present = state_.share();
  if (present->waiting.empty()) return true;
  const auto room = store_.files.free_space(store_.directory);
  return !room || *room >= present->waiting.back()->memtable->bytes() / 2;
}

}  // namespace ouro::engine
