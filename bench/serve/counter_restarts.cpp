#include "bench/serve/counter_restarts.hpp"

#include "bench/serve/callgrind.hpp"
#include "bench/serve/typed_load.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <thread>

namespace ouro::bench {
namespace {

struct CounterSize {
  std::size_t entries = 0;
  std::size_t bytes = 0;  ///< Of the entries' values, without their dots and timestamps.
};

std::optional<CounterSize> stored_counter_size(const Running& running) try {
  const auto report = nlohmann::json::parse(fetch(running, "/v1/debug/key/counters/views"));
  CounterSize size;
  for (const nlohmann::json& entry : report.at("replicas").at(0).at("entries")) {
    ++size.entries;
    size.bytes += entry.at("size").get<std::size_t>();
  }
  return size;
} catch (const nlohmann::json::exception& error) {
  std::fprintf(stderr, "cannot read the counter's record: %s\n", error.what());
  return std::nullopt;
}

/// Waits until the node logs, after `offset`, that it has closed its earlier boots.
bool await_closed_boots(const std::string& log, std::uintmax_t offset) {
  constexpr int seconds_max = 180;
  for (int second = 0; second < seconds_max; ++second) {
    std::ifstream file(log);
    file.seekg(static_cast<std::streamoff>(offset));
    for (std::string line; std::getline(file, line);)
      if (line.contains("after node restarts finished")) return true;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  std::fprintf(stderr, "the node did not close its boots within %d seconds\n", seconds_max);
  return false;
}

/// Increments the counter in the boot that follows `restarts` restarts, and checks its sum.
bool increment_in_boot(const Settings& settings, const Running& running, unsigned restarts) {
  if (!await_ready(running)) return false;
  if (restarts == 0 && !create_typed_bucket(settings, running, "counters", "counter")) return false;
  const auto add = [](std::uint64_t) { return key_request("POST", "counters/views?add=1", ""); };
  if (!send_requests(running, add, {.connections = 1})) return false;
  const std::string sum = fetch(running, "/v1/kv/counters/views");
  if (sum == std::to_string(restarts + 1)) return true;
  std::fprintf(stderr, "the counter is \"%s\" after %u increments\n", sum.c_str(), restarts + 1);
  return false;
}

}  // namespace

std::optional<bool> measure_counter_restarts(const Settings& settings,
                                             const std::string& directory) {
  // A share's sequence number is made of varints, which widen as the cluster's epoch rises.
  constexpr std::size_t widening_per_entry = 2;
  std::printf("\nA counter's record, with %u restarts between closings of boots\n",
              settings.restart_burst);
  const std::uint16_t port = free_ports(2);
  const std::string log = directory + "/n0.log";
  std::optional<CounterSize> first;
  bool constant = true;
  for (unsigned restarts = 0; restarts <= settings.restarts; ++restarts) {
    const std::uintmax_t logged = restarts == 0 ? 0 : std::filesystem::file_size(log);
    const std::optional<Running> running = start_nodes(settings, directory, 1, {}, port);
    if (!running || !increment_in_boot(settings, *running, restarts)) return std::nullopt;
    const bool last = restarts == settings.restarts;
    if (restarts == 0 || (restarts % settings.restart_burst != 0 && !last)) continue;
    const std::optional<CounterSize> size = stored_counter_size(*running);
    if (!size) return std::nullopt;
    std::printf("  after %3u restarts: %zu entries, %zu bytes\n", restarts, size->entries,
                size->bytes);
    std::fflush(stdout);
    if (!first) first = size;
    constant = constant && size->entries <= first->entries &&
               size->bytes <= first->bytes + widening_per_entry * first->entries;
    if (!last && !await_closed_boots(log, logged)) return std::nullopt;
  }
  std::printf("  target: no growth after the first line: %s\n", constant ? "met" : "MISSED");
  return constant;
}

}  // namespace ouro::bench
