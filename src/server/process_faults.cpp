#include "server/process_faults.hpp"

#include "base/shell_words.hpp"
#include "server/log.hpp"
#include "server/process_budget.hpp"
#include "server/span_export.hpp"
#include "server/tls/tls_service.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace ouro::server {
namespace {

api::NodeFault advisory_fault(std::string code, std::string text, std::string fix) {
  return {
      .code = std::move(code), .text = std::move(text), .fix = std::move(fix), .advisory = true};
}

// Nodes do not compare each other's addresses with certificates, so only clients are affected.
api::NodeFault dropped_host_fault(const TlsService::ClientHosts& hosts) {
  std::vector<std::string> command{"ouro", "security", "node", "NAME"};
  for (const std::string& host : hosts.covered) command.insert(command.end(), {"--host", host});
  return {
      .code = "host_not_in_certificate",
      .text = fmt::format("has a new TLS certificate that no longer covers {}, so clients that "
                          "connect there reject it: issue one that does, and copy it to the node",
                          fmt::join(hosts.dropped, ", ")),
      .fix = shell_command(command)};
}

}  // namespace

ProcessFaults::ProcessFaults(const Config& config, const ProcessBudget& budget,
                             const TlsService& tls, const SpanExport& spans)
    : tls_(tls), spans_(spans) {
  if (!config.security_dir.empty() && config.encryption_key_file.empty() &&
      config.encryption_key_command.empty())
    until_restart_.push_back(advisory_fault(
        "master_key_missing",
        "does not encrypt its data, because its security_dir has no master.key: copy the key "
        "there and restart it, or write the word plain into that file if this is intended. Then "
        "encrypt its existing files",
        "ouro encryption rewrite"));
  if (const auto limit = budget.exceeded_memory_limit())
    until_restart_.push_back(advisory_fault(
        "memory_limit_low",
        fmt::format("may use {} MiB under load, but its cgroup allows {} MiB, so it can be killed: "
                    "raise the limit or lower memory_mib or loops, and restart it",
                    budget.memory().process >> 20, *limit >> 20),
        "ouro node config"));
}

void ProcessFaults::reloaded(const Reload& outcome) {
  const std::lock_guard lock(mutex_);
  last_reload_ = outcome;
}

std::vector<api::NodeFault> ProcessFaults::current() {
  const auto now = std::chrono::steady_clock::now();
  std::vector<api::NodeFault> faults = until_restart_;
  if (const auto why = tls_.failing_peer_handshakes(now))
    faults.push_back(advisory_fault("peer_handshakes_failing",
                                    "keeps failing TLS handshakes with other nodes (" + *why +
                                        "): correct or stop the node whose address the log names",
                                    "ouro node logs --level warn"));
  if (const TlsService::ClientHosts hosts = tls_.client_hosts(); !hosts.dropped.empty())
    faults.push_back(dropped_host_fault(hosts));
  if (const auto why = spans_.lasting_failure(now))
    faults.push_back(advisory_fault(
        "trace_export_failing",
        "cannot export traces (" + *why + "): start the collector, or correct trace_endpoint",
        "ouro config reload"));

  const std::lock_guard lock(mutex_);
  if (const std::uint64_t lines = log_lines_dropped();
      std::exchange(lines_dropped_, lines) != lines)
    log_drops_.note({}, now);
  if (log_drops_.lasting(now))
    faults.push_back(advisory_fault("log_lines_dropped",
                                    "drops log lines: restart the program that reads its standard "
                                    "error. Recent lines are in its memory",
                                    "ouro node logs"));
  if (!last_reload_.error.empty())
    faults.push_back({.code = "config_reload_failed",
                      .text = "would not start again, because its configuration is invalid (" +
                              last_reload_.error + "): correct it, and reload",
                      .fix = "ouro config reload"});
  if (!last_reload_.restart.empty())
    faults.push_back(advisory_fault("restart_pending",
                                    fmt::format("needs a restart to apply changed settings: {}",
                                                fmt::join(last_reload_.restart, ", ")),
                                    "ouro node config"));
  return faults;
}

}  // namespace ouro::server
