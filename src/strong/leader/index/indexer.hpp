// Leads a shard's indexes through their phases (docs/internals/strong-indexes.md).
#pragma once

#include "strong/leader/index/claim_collector.hpp"
#include "strong/leader/index/index_builder.hpp"
#include "strong/leader/index/index_remover.hpp"
#include "strong/leader/term_context.hpp"
#include "strong/model/index/index_census.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::strong {

/// Logs the definitions that the metadata declares, and learns the outcome of a build in the other
/// shards: shard 0 asks all of them, and they ask shard 0.
class Indexer {
 public:
  explicit Indexer(TermContext& term) : term_(term) {}

  /// Once the catalog is loaded, and before the first request.
  void start();
  void tick();
  void report(CallHandle call, const IndexStateCall& request);

 private:
  void follow_metadata();
  void poll();
  void conclude_poll();
  void log(IndexStateRow state);

  TermContext& term_;
  IndexBuilder builder_{term_};
  IndexRemover remover_{term_};
  ClaimCollector collector_{term_};
  std::optional<Epoch> followed_;

  std::vector<std::uint64_t> polled_;
  std::vector<ShardReports> responses_;
  Instant poll_at_{};  // the maximum during a poll
};

}  // namespace ouro::strong
