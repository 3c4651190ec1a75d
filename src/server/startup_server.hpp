// The client port of a node whose start takes long, waits for an upgrade or has failed because of
// its disk.
#pragma once

#include "api/http/cors_policy.hpp"
#include "api/monitoring/vitals/startup_handler.hpp"
#include "base/result.hpp"
#include "net/http/http_server.hpp"
#include "net/io_world.hpp"
#include "node/config.hpp"
#include "runtime/world.hpp"
#include "server/config.hpp"
#include "server/reload_socket.hpp"
#include "server/service_manager.hpp"

#include <memory>
#include <string>

namespace ouro::server {

/// Whether the operating system has reported a failed or read-only disk.
bool is_disk_error(const Error& error);

/// Runs the loops of a process without a node until SIGINT or SIGTERM. Reloads fail.
void run_until_signal(net::IoWorld& world, const ReloadListener& reloads);

/// Listens from the first report until close(). For use on `loop`. Construct it before the node is
/// opened. Borrows its parts.
class StartupServer {
 public:
  StartupServer(Loop& loop, const Config& config, const std::string& address, net::TlsEndpoint* tls,
                ServiceManager& manager, const api::CorsPolicy& cors);

  /// Has the node report here while its start waits for a repair or an upgrade.
  void report_waits(node::NodeConfig& config);
  /// Returns false if the process should exit with `why`. A disk error at a restart is reported
  /// instead, because exiting again would make the supervisor restart the node forever.
  bool report_failure(const Error& why);
  /// Set once report_failure() has returned true.
  const Status& failure() const { return failure_; }

  /// Frees the port, and ignores later reports of a repair or an upgrade.
  Task<void> close();

 private:
  void report_repair();
  void report_upgrade(const std::string& reason);
  void report(api::StartupState state);

  Loop& loop_;
  ServiceManager& manager_;
  net::HttpServerOptions options_;
  const bool restarted_;
  api::StartupHandler handler_;
  std::unique_ptr<net::HttpServer> server_;
  Status failure_;
  bool reported_ = false, repairs_ = false, closed_ = false;
};

}  // namespace ouro::server
