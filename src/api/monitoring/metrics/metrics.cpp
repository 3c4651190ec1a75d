#include "api/monitoring/metrics/metrics.hpp"

#include "api/monitoring/metrics/metrics_parts.hpp"

#include <utility>

namespace ouro::api {

std::string Metrics::text(MetricsFormat format) const {
  const std::shared_ptr<const Vitals> vitals = recorder_.vitals();
  Exposition out(format);
  write_identity(out, instruments_, *vitals);
  write_statistics(out, instruments_.statistics);
  write_http(out, traffic_.answers);
  write_access(out, instruments_);
  write_usage(out, instruments_);
  write_traces(out, traffic_.spans);
  write_cluster(out, instruments_, vitals->now);
  write_autopilot(out, instruments_);
  write_regions(out, *vitals);
  write_clocks(out, instruments_);
  write_hints(out, instruments_, *vitals);
  const strong::Report shards = instruments_.shards();
  const std::vector<Instruments::Database> databases = instruments_.all_databases(shards);
  write_shards(out, shards);
  write_read_pool(out, instruments_.read_waits);
  write_storage(out, databases);
  write_storage_health(out, databases, instruments_.storage());
  write_workers(out, instruments_.workers());
  write_process(out, *vitals);
  return std::move(out).finish();
}

}  // namespace ouro::api
