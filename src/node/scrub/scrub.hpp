// Runs the rounds of one scrub on their schedule.
#pragma once

#include "api/monitoring/documents/scrub_json.hpp"
#include "engine/db.hpp"
#include "kv/repair/scrub_target.hpp"
#include "node/scrub/scrub_record.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <functional>
#include <string>

namespace ouro::node {

/// Keeps its ScrubRecord in a row, so that the schedule, a pause and an unfinished round survive
/// restarts. For use on its loop only. Borrows its parts.
class Scrub final : public Worker {
 public:
  struct Parts {
    std::string name;  ///< Of the worker and of the row.
    kv::ScrubTarget& target;
    Loop& loop;
    engine::Db& db;
    engine::TableId table{};
    ScrubTimes times = {};
  };
  /// Reads the row.
  explicit Scrub(Parts parts);

  /// Also stores the record.
  Task<void> close() override;

  /// Starts a round from the beginning, and ends a pause. Does nothing if the target is disabled.
  void start_round();
  void set_paused(bool paused);
  /// Also makes it notice that the target was enabled.
  void set_period(Duration period);
  api::ScrubStatus status() const;

 private:
  Task<WorkerStep> step() override;
  Task<WorkerStep> advance();
  void load();
  void store();
  void begin_round(bool manual);

  Parts parts_;
  ScrubRecord record_;
  ScrubRecord stored_;
  Status store_status_;
  Instant store_due_ = Instant::min();  // of the position
  unsigned round_ = 0;                  // counts those begun in this run
};

}  // namespace ouro::node
