#include "server/process_budget.hpp"

#include "api/http/body_admission.hpp"
#include "net/disk/posix_file.hpp"
#include "net/os/file_limit.hpp"
#include "net/os/process_resources.hpp"
#include "server/heap.hpp"
#include "server/log.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>

namespace ouro::server {
namespace {

/// How long `ouro doctor` keeps reporting a rejected connection.
constexpr std::chrono::seconds rejection_reported{60};

constexpr std::size_t watches_max = 20'000;

}  // namespace

std::size_t loop_count(const Config& config, const net::CgroupLimits& limits) {
  constexpr std::size_t loops_max = 256;
  if (config.loops) return *config.loops;
  const auto fits = [&config](std::size_t loops, std::uint64_t limit) {
    // An explicit size is not lowered. If it is too large even for one loop, it costs no loops.
    const bool is_fixed = config.origins.contains("memory_mib") &&
                          node::plan_memory(config.memory_mib << 20, 1).process <= limit;
    const std::size_t engine_mib =
        is_fixed ? config.memory_mib : node::engine_mib_within(limit, loops, config.memory_mib);
    return node::plan_memory(engine_mib << 20, loops).process <= limit;
  };
  std::size_t loops = std::min(net::usable_cpus(limits), loops_max);
  while (loops > 1 && limits.memory_bytes && !fits(loops, *limits.memory_bytes)) --loops;
  return loops;
}

StorageThreads storage_threads(const Config& config, std::size_t loops) {
  return {config.read_threads.value_or(std::clamp<std::size_t>(4 * loops, 8, 64)),
          config.compaction_threads.value_or(std::clamp<std::size_t>(loops / 2, 2, 16))};
}

void fit_default_memory(Config& config, const net::CgroupLimits& limits) {
  if (!limits.memory_bytes || config.origins.contains("memory_mib")) return;
  config.memory_mib =
      node::engine_mib_within(*limits.memory_bytes, loop_count(config, limits), config.memory_mib);
}

std::size_t watch_limit(std::uint64_t open_files_max) {
  const std::uint64_t clients = open_files_max - net::reserved_descriptors(open_files_max);
  return std::clamp<std::uint64_t>(clients - clients / 6, 1, watches_max);
}

std::size_t waiting_limit(std::uint64_t open_files_max) {
  const std::uint64_t clients = open_files_max - net::reserved_descriptors(open_files_max);
  return std::max<std::uint64_t>(clients - clients / 12, 1);
}

ProcessBudget::ProcessBudget(const Config& config, const net::CgroupLimits& limits)
    : data_directory_(config.data_dir),
      loops_(loop_count(config, limits)),
      memory_(node::plan_memory(config.memory_mib << 20, loops_)),
      bodies_(memory_.request_bodies),
      watches_max_(watch_limit(net::raise_open_files_limit())),
      waiting_(waiting_limit(net::open_files_limit())) {
  const std::uint64_t files = net::open_files_limit();
  const StorageThreads threads = storage_threads(config, loops_);
  spdlog::info(
      R"(msg="process limits" loops={} memory_mib={} memory_bound_mib={} open_files_max={} )"
      "open_files_reserved={} watches_max={} read_threads={} compaction_threads={}",
      loops_, config.memory_mib, memory_.process >> 20, files, net::reserved_descriptors(files),
      watches_max_, threads.reads, threads.compaction);
  if (!limits.memory_bytes || memory_.process <= *limits.memory_bytes) return;
  exceeded_memory_limit_ = limits.memory_bytes;
  spdlog::warn(
      R"(msg="under load the node may exceed its cgroup memory limit" memory_bound_mib={} )"
      R"(limit_mib={} fix="lower memory_mib or loops, or raise the limit")",
      memory_.process >> 20, *limits.memory_bytes >> 20);
}

void ProcessBudget::configure(net::HttpServerOptions& options) {
  options.body_budget = bodies_;
  options.is_monitoring = api::is_monitoring_request;
  options.waiting_limit = [this](const HttpHead& head) -> std::size_t {
    if (api::is_watch_request(head)) return watches_max_;
    return api::is_lock_request(head) ? waiting_.capacity() : 0;
  };
  options.waiting_budget = waiting_;
  options.rejected = [this](net::ConnectionLimit limit) { on_rejected(limit); };
}

void ProcessBudget::on_rejected(net::ConnectionLimit limit) {
  const bool files = limit == net::ConnectionLimit::open_files;
  Rejections& rejections = files ? for_files_ : for_connections_;
  rejections.count.add();
  rejections.reported_until = std::chrono::steady_clock::now() + rejection_reported;
  if (files)
    spdlog::warn(
        R"(msg="client connection rejected: the remaining open files are reserved for storage )"
        R"(and peers" open_files_max={} fix="raise the hard limit (LimitNOFILE=, ulimit -Hn) or )"
        R"(close idle clients")",
        net::open_files_limit());
  else
    spdlog::warn(R"(msg="client connection rejected: the event loop is at its connection limit" )"
                 R"(fix="close idle clients, or raise the setting loops")");
}

Resources ProcessBudget::resources() const {
  Resources found = net::process_resources(data_directory_);
  found.syncs = net::sync_totals().count;
  found.sync_us = net::sync_totals().microseconds;
  const auto now = std::chrono::steady_clock::now();
  found.open_files_reserved = net::reserved_descriptors(found.open_files_max);
  found.rejected_for_files = {for_files_.count.value(), now < for_files_.reported_until.load()};
  found.rejected_for_connections = {for_connections_.count.value(),
                                    now < for_connections_.reported_until.load()};
  found.memory_bound = memory_.process;
  found.request_bodies = bodies_.used();
  found.request_bodies_waiting = bodies_.waiting();
  found.heap_allocated = heap_allocated_bytes();
  found.log_lines_dropped = log_lines_dropped();
  return found;
}

}  // namespace ouro::server
