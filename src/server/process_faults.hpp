// The faults of the process around a node, which the node reports with its own.
#pragma once

#include "api/http/node_fault.hpp"
#include "server/config.hpp"
#include "server/reload.hpp"
#include "server/repeated_failure.hpp"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <vector>

namespace ouro::server {

class ProcessBudget;
class SpanExport;
class TlsService;

/// Thread-safe. Borrows `tls` and `spans`.
class ProcessFaults {
 public:
  /// `config` is the configuration at the start.
  ProcessFaults(const Config& config, const ProcessBudget& budget, const TlsService& tls,
                const SpanExport& spans);

  /// The outcome of reading the configuration again, without that of the master keys.
  void reloaded(const Reload& outcome);

  /// To be called about once a second.
  std::vector<api::NodeFault> current();

 private:
  const TlsService& tls_;
  const SpanExport& spans_;
  std::vector<api::NodeFault> until_restart_;
  RepeatedFailure log_drops_{std::chrono::minutes(1)};
  std::mutex mutex_;  // for the next two
  Reload last_reload_;
  std::uint64_t lines_dropped_ = 0;
};

}  // namespace ouro::server
