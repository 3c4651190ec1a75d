#include "server/startup_server.hpp"

#include "net/os/signals.hpp"
#include "node/upkeep/run_marker.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"
#include "server/access_config.hpp"
#include "server/browser_filters.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

namespace ouro::server {
namespace {

constexpr std::array<int, 3> disk_error_numbers{EIO, EROFS, EUCLEAN};
constexpr Duration last_probes_time = std::chrono::milliseconds(200);
constexpr std::size_t probe_connections_max = 256;

/// A disk that cannot be asked may have the marker.
bool may_have_run_marker(const std::string& directory) {
  std::error_code error;
  return std::filesystem::exists(node::run_marker_path(directory), error) ||
         std::ranges::find(disk_error_numbers, error.value()) != disk_error_numbers.end();
}

}  // namespace

// An Error has no errno, and its code io also stands for sockets and commands.
bool is_disk_error(const Error& error) {
  return std::ranges::any_of(disk_error_numbers, [&error](int number) {
    return error.message.contains(std::system_category().message(number));
  });
}

void run_until_signal(net::IoWorld& world, const ReloadListener& reloads) {
  const net::Signals signals(world.loop(0).executor(), [&world, &reloads](int number) {
    if (number != net::reload_signal) return world.stop();
    send_reload_outcome(reloads.take_waiting(),
                        "storage failed: check the disk and restart the node");
  });
  world.run();
}

StartupServer::StartupServer(Loop& loop, const Config& config, const std::string& address,
                             net::TlsEndpoint* tls, ServiceManager& manager,
                             const api::CorsPolicy& cors)
    : loop_(loop),
      manager_(manager),
      restarted_(may_have_run_marker(config.data_dir)),
      handler_(access_settings(config).mode != security::AuthMode::required) {
  options_.host = address;
  options_.port = config.node().http_port;
  options_.tls = tls;
  set_browser_filters(options_, cors);
  options_.connections_max = probe_connections_max;
}

void StartupServer::report_waits(node::NodeConfig& config) {
  config.repair_waits = [this] { post_to(loop_.executor(), [this] { report_repair(); }); };
  config.upgrade_waits = [this](const std::string& reason) {
    post_to(loop_.executor(), [this, reason] { report_upgrade(reason); });
  };
}

void StartupServer::report_repair() {
  if (closed_ || !failure_ || std::exchange(repairs_, true)) return;
  const std::string problem =
      "the node's database was repaired, and accepts no writes yet: check that the disk has free "
      "space";
  spdlog::warn("msg={:?}", problem);
  report({problem, 1});
}

void StartupServer::report_upgrade(const std::string& reason) {
  if (closed_ || !failure_) return;
  manager_.serving("Waiting for the upgrade of the cluster; see the log");
  report({reason, 0, "upgrade"});
}

bool StartupServer::report_failure(const Error& why) {
  if (!failure_) return true;
  if (closed_ || !restarted_ || !is_disk_error(why)) return false;
  failure_ = why;
  const std::string remedy =
      "the node stays up because it was already restarted: check the disk and restart the node; if "
      "the disk is broken, use `ouro cluster replace`";
  spdlog::error("msg=\"storage cannot be opened\" cause={:?} remedy={:?}", why.message, remedy);
  const std::string problem = "storage failed: " + why.message + "; " + remedy;
  manager_.serving("Storage failed; see the log");
  report({problem, 0});
  return true;
}

void StartupServer::report(api::StartupState state) {
  handler_.set_state(std::move(state));
  if (std::exchange(reported_, true)) return;
  auto server = net::HttpServer::listen(loop_.executor(), loop_.clock(), handler_, options_);
  if (server)
    server_ = *std::move(server);
  else
    spdlog::warn("msg=\"cannot listen for probes\" why={:?}", server.error().message);
}

Task<void> StartupServer::close() {
  closed_ = true;
  const std::unique_ptr<net::HttpServer> server = std::move(server_);
  if (server) co_await server->stop(loop_.clock().now() + last_probes_time);
}

}  // namespace ouro::server
