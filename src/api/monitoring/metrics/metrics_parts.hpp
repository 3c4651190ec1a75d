// The groups of families in /metrics, one function each. For metrics.cpp only.
#pragma once

#include "api/monitoring/metrics/exposition.hpp"
#include "api/monitoring/vitals/http_counts.hpp"
#include "api/monitoring/vitals/instruments.hpp"
#include "api/monitoring/vitals/vitals.hpp"
#include "runtime/trace.hpp"

#include <vector>

namespace ouro::api {

/// Prometheus has floating point numbers only.
inline double number(std::uint64_t value) { return static_cast<double>(value); }

void write_identity(Exposition& out, const Instruments& instruments, const Vitals& vitals);
void write_statistics(Exposition& out, const std::vector<const kv::Statistics*>& loops);
void write_http(Exposition& out, const std::vector<const HttpCounts*>& loops);
void write_access(Exposition& out, const Instruments& instruments);
void write_usage(Exposition& out, const Instruments& instruments);
void write_traces(Exposition& out, const SpanSink* spans);
void write_cluster(Exposition& out, const Instruments& instruments, WallTime now);
void write_regions(Exposition& out, const Vitals& vitals);
void write_clocks(Exposition& out, const Instruments& instruments);
void write_hints(Exposition& out, const Instruments& instruments, const Vitals& vitals);
void write_read_pool(Exposition& out, const Histogram* waits);
void write_storage(Exposition& out, const std::vector<Instruments::Database>& databases);
void write_storage_health(Exposition& out, const std::vector<Instruments::Database>& databases,
                          const StorageReport& report);
void write_shards(Exposition& out, const strong::Report& report);
void write_autopilot(Exposition& out, const Instruments& instruments);
void write_workers(Exposition& out, const WorkerReport& report);
void write_process(Exposition& out, const Vitals& vitals);

}  // namespace ouro::api
