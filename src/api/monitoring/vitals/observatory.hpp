// All that a node has to look at itself and at the cluster with.
#pragma once

#include "api/http/health.hpp"
#include "api/monitoring/events/event_hub.hpp"
#include "api/monitoring/metrics/metrics.hpp"
#include "api/monitoring/vitals/history_copies.hpp"
#include "api/monitoring/vitals/instruments.hpp"
#include "api/monitoring/vitals/recorder.hpp"
#include "runtime/worker.hpp"

#include <string>

namespace ouro::api {

/// One of a node. Built before its loops serve; begins its work with start(), on the loop that it
/// was given; what may be used from other loops says so.
class Observatory final : public Worker {
 public:
  /// `documents` are those of `loop`. `run` names this run of this node in ids of events.
  Observatory(Instruments instruments, Traffic traffic, Loop& loop, NodeDocuments& documents,
              std::string run);

  void start() override;

  // From any loop:
  const Instruments& instruments() const { return instruments_; }
  const Metrics& metrics() const { return metrics_; }
  EventHub& events() { return hub_; }
  HealthSigns signs(Instant now) const;

 private:
  Task<WorkerStep> step() override;
  Task<void> refresh_verdict();

  const Instruments instruments_;
  Loop& loop_;
  Recorder recorder_;
  HistoryCopies copies_;
  Metrics metrics_;
  EventHub hub_;
  Lookout lookout_;
  Instant due_{};
  Instant verdict_due_{};
  Instant scraped_until_{};
  Instant copies_due_{};
};

}  // namespace ouro::api
