#include "server/serve.hpp"

#include "api/http/cors_policy.hpp"
#include "api/http/read_only.hpp"
#include "api/http/version.hpp"
#include "base/log_value.hpp"
#include "net/http/http_server.hpp"
#include "net/io_world.hpp"
#include "net/os/process_resources.hpp"
#include "net/os/signals.hpp"
#include "net/os/this_process.hpp"
#include "net/os/thread_limit.hpp"
#include "net/peer/host_addresses.hpp"
#include "node/bootstrap/probe.hpp"
#include "node/node.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/nursery.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "security/jwks_keeper.hpp"
#include "server/access_config.hpp"
#include "server/address_map.hpp"
#include "server/browser_filters.hpp"
#include "server/cluster_log.hpp"
#include "server/data_directory.hpp"
#include "server/directory_path.hpp"
#include "server/heap.hpp"
#include "server/identity_config.hpp"
#include "server/listen_address.hpp"
#include "server/log.hpp"
#include "server/master_keys.hpp"
#include "server/node_config.hpp"
#include "server/process_budget.hpp"
#include "server/process_exit.hpp"
#include "server/process_faults.hpp"
#include "server/reload.hpp"
#include "server/reload_socket.hpp"
#include "server/service_manager.hpp"
#include "server/settings.hpp"
#include "server/shutdown_watchdog.hpp"
#include "server/span_export.hpp"
#include "server/startup_server.hpp"
#include "server/tls/tls_service.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::server {
namespace {

/// So long a load balancer may take to ask once more whether this node is ready.
constexpr Duration notice_max = std::chrono::seconds(15);
/// Beyond drain_seconds, for closing peers and background work.
constexpr Duration closing_max = std::chrono::seconds(30);
/// For handing over leadership and exiting, which have no limit of their own above.
constexpr Duration stop_margin = std::chrono::seconds(10);
constexpr Duration look_again = std::chrono::milliseconds(5);
constexpr Duration between_news = std::chrono::milliseconds(100);

void print_now(const std::string& line) {
  print_status(fmt::format("ouro {}: {}", api::version(), line));
}

/// A node in its world. All of it on loop 0.
class Run {
 public:
  Run(const ServeCommand& command, Config config, std::string address, net::IoWorld& world,
      node::Node& node, SpanExport& spans, ProcessBudget& budget, TlsService& tls,
      ServiceManager& manager, StartupServer& startup, ProcessFaults& faults, api::CorsPolicy& cors,
      const ReloadListener& reloads)
      : command_(command),
        config_(std::move(config)),
        address_(std::move(address)),
        world_(world),
        node_(node),
        spans_(spans),
        budget_(budget),
        tls_(tls),
        manager_(manager),
        startup_(startup),
        faults_(faults),
        cors_(cors),
        reloads_(reloads),
        nursery_(world.loop(0).executor(), world.loop(0).clock()) {}

  void begin() { nursery_.spawn(come_up()); }

  void on_signal(int signal) {
    if (signal != net::reload_signal) return end(signal);
    nursery_.spawn(reload_unasked());
  }

  /// The node has left its cluster (code closed) or its storage has failed. What is under way is
  /// still answered.
  void must_end(const Error& why) {
    if (ending_) return;
    if (why.code != ErrorCode::closed && !opening_) return fail_to_start(why);
    ending_ = true;
    if (why.code == ErrorCode::closed)
      print_now(why.message);
    else
      outcome_ = why;
    spdlog::log(outcome_ ? spdlog::level::info : spdlog::level::err,
                "msg=\"node shutting down\" why={:?}", why.message);
    nursery_.spawn(drain());
  }

  /// Reads the configuration again, takes over what can change while a node runs, and tells both.
  Task<Reload> reload() {
    const Result<Config> read = read_with_threads();
    Reload outcome;
    if (read) {
      outcome = take_over(config_, *read);
      faults_.reloaded(outcome);
      tls_.set_http_names(config_.http_names);
      config_.admin_token = read->admin_token;
      co_await apply();
      spdlog::info("msg=\"configuration reloaded\" {}", reload_text(outcome));
      const Status keys = co_await node_.reload_keys();
      if (!keys) outcome.error = "the master keys were not reloaded: " + keys.error().message;
      if (const Status tls = tls_.reload(); !tls && keys)
        outcome.error = "the TLS credentials were not reloaded: " + tls.error().message;
    } else {
      outcome.error = read.error().message;
      faults_.reloaded(outcome);
      spdlog::error(
          "msg=\"configuration reload failed; the previous settings remain in effect\" why={:?}",
          outcome.error);
    }
    co_return outcome;
  }

  Task<std::string> reload_as_json() {
    const Reload outcome = co_await reload();
    co_return reload_json(outcome);
  }

  const Status& outcome() const { return outcome_; }
  bool drained() const { return drained_; }
  /// After the loops have stopped: whether a request outlived the drain.
  bool abandons_requests() const {
    return std::ranges::any_of(servers_, &net::HttpServer::running_handlers) ||
           world_.has_peer_requests();
  }

 private:
  Task<void> reload_unasked() {
    const std::vector<net::FileDescriptor> commands = reloads_.take_waiting();
    const Reload outcome = co_await reload();
    send_reload_outcome(commands, outcome.error);
  }

  /// Reads the configuration, and starts the threads that it needs before any of it is applied.
  Result<Config> read_with_threads() {
    Result<Config> read = read_config(command_);
    if (!read) return read;
    const auto identity = *identity_settings(*read);  // settle_config() has checked it
    const Status reserved =
        world_.reserve_lanes(security::jwks_lane_name, identity ? identity->issuers.size() : 0);
    return reserved ? std::move(read) : reserved.error();
  }

  void fail_to_start(const Error& why) {
    if (!startup_.report_failure(why)) leave(why);
  }

  /// Puts to work what the configuration says now.
  Task<void> apply() {
    change_log(config_.log_level, config_.log_format);
    read_only_ = config_.read_only;
    cors_.set_origins(config_.cors_origins);
    Collector collector = *parse_collector(config_.trace_endpoint);
    collector.ca_file = config_.trace_ca_file;
    spans_.send_to(std::move(collector), config_.trace_one_in);
    if (!opening_ || ending_) co_return;  // it comes by here again, or never needs it
    node::NodeConfig changed = node_config(config_);
    co_await node_.change(std::move(changed));
  }

  /// Asked to: in order, and the second time at once.
  void end(int signal) {
    spdlog::info("msg=\"node shutting down\" signal={}", signal);
    if (!startup_.failure()) leave(startup_.failure());
    if (std::exchange(asked_, true)) return world_.stop();
    if (std::exchange(ending_, true)) return;
    nursery_.spawn(drain());
  }

  Task<void> come_up() {
    announce_start();
    const Status ready = co_await node_.ready();
    if (!ready && !ending_) co_return fail_to_start(ready.error());
    co_await startup_.close();
    if (!ending_) {
      opening_ = true;
      co_await apply();
      const Status listening = co_await listen();
      if (!listening) leave(listening);
      announce();
    }
    up_ = true;
    for (HeapTrimmer heap; !ending_;) {
      heap.tick();
      co_await news_.look(node_.administration());
      co_await sleep_until(world_.loop(0).clock(), world_.loop(0).clock().now() + between_news);
    }
    quiet_ = true;
  }

  net::HttpServerOptions options(std::size_t index, bool share_port) const {
    net::HttpServerOptions options;
    options.answered = [this, index](const HttpHead& head, const HttpResponse& response,
                                     Duration taken) {
      node_.answered(index, head, response, taken);
    };
    set_browser_filters(options, cors_);
    options.host = address_;
    options.port = config_.node().http_port;
    options.share_port = share_port;
    options.tls = tls_.http();
    budget_.configure(options);
    return options;
  }

  Task<Status> listen_on(std::size_t index, bool share_port) {
    Loop& loop = world_.loop(index);
    api::ReadOnly& door =
        *doors_.emplace_back(std::make_unique<api::ReadOnly>(node_.http(index), read_only_));
    auto server =
        net::HttpServer::listen(loop.executor(), loop.clock(), door, options(index, share_port));
    if (!server) co_return server.error();
    servers_.push_back(*std::move(server));
    co_return Status();
  }

  /// A listener on each loop. Several share the port, and the system deals connections out.
  Task<Status> listen() {
    // Alone first: ports that are shared would also be shared with another process unnoticed.
    const Status alone = co_await listen_on(0, false);
    if (!alone || world_.loop_count() == 1) co_return alone;
    servers_.clear();
    for (std::size_t i = 0; i < world_.loop_count(); ++i) {
      Task<Status> listening = on_executor(world_.loop(i).executor(), listen_on(i, true));
      const Status shared = co_await std::move(listening);
      if (!shared) co_return shared;
    }
    co_return Status();
  }

  // Clients first, then peers, then what is still under way.
  Task<void> drain() {
    Clock& clock = world_.loop(0).clock();
    while (opening_ && !up_) co_await sleep_until(clock, clock.now() + look_again);
    manager_.stopping(notice_max + std::chrono::seconds(config_.drain_seconds) + closing_max +
                      stop_margin);
    // Still serving, so that whoever deals out clients can look elsewhere first.
    co_await node_.retire();
    co_await on_servers(&net::HttpServer::say_farewell);
    const Instant noticed = clock.now() + notice_max;
    if (!node_.is_retired())
      spdlog::info(R"(msg="waiting for a readiness probe to see the shutdown" max_seconds={})",
                   notice_max / std::chrono::seconds(1));
    while (!node_.is_retired() && clock.now() < noticed)
      co_await sleep_until(clock, clock.now() + look_again);
    const Duration drain_time = std::chrono::seconds(config_.drain_seconds);
    watchdog_.arm(drain_time + closing_max);
    co_await on_servers(&net::HttpServer::stop_accepting);
    if (opening_) co_await node_.interrupt_requests();
    co_await stop_servers(clock.now() + drain_time);
    watchdog_.set_awaited("its peers");
    co_await world_.close_peers();
    watchdog_.set_awaited("its background work");
    co_await node_.close();
    watchdog_.set_awaited("its last steps");
    while (!quiet_) co_await sleep_until(clock, clock.now() + look_again);
    drained_ = true;
    world_.stop();
  }

  using ServerAction = void (net::HttpServer::*)();

  static Task<void> on_server(net::HttpServer& server, ServerAction action) {
    (server.*action)();
    co_return;
  }

  Task<void> on_servers(ServerAction action) {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      Task<void> applied = on_executor(world_.loop(i).executor(), on_server(*servers_[i], action));
      co_await std::move(applied);
    }
  }

  Task<void> stop_servers(Instant deadline) {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      Task<void> stopped = on_executor(world_.loop(i).executor(), servers_[i]->stop(deadline));
      co_await std::move(stopped);
    }
  }

  void announce_start() const {
    if (config_.join.empty()) return;
    std::string places;
    for (const PeerPlace& place : config_.join)
      places += (places.empty() ? "" : ", ") + place_text(place);
    spdlog::info(
        "msg=\"requesting to join the cluster, unless already a member\" asks={:?} listens={} "
        "data={:?}",
        places, node::address_text({address_, config_.node().peer_port}), data_path_);
    print_now("contacting " + places + " to join the cluster");
  }

  void announce() {
    const cluster::Identity& identity = node_.identity();
    const std::shared_ptr<const cluster::State> state = node_.administration().state();
    const cluster::Member* const member = cluster::member(*state, identity.node);
    const cluster::Node& self = config_.node();
    const std::string name = member != nullptr ? member->name : self.name;
    const std::string http = node::address_text({*config_.bind, self.http_port});
    spans_.name_node(name);
    spdlog::info(
        "msg=\"node started\" version={} node={} cluster={:016x} boot={} http={} peer={} "
        "data={:?}",
        api::version(), log_value(name), identity.cluster, identity.boot, http,
        node::address_text({*config_.bind, self.peer_port}), data_path_);
    const std::string serving =
        fmt::format("{} serves {}://{} (peer port {}), data in {}", name,
                    tls_.http() != nullptr ? "https" : "http", http, self.peer_port, data_path_);
    if (node_.has_founded()) print_now("created a new cluster in " + data_path_);
    print_now(serving);
    manager_.serving(serving);
    const auto status = cluster::status(*state, identity.node);
    if (!status || *status != cluster::MemberStatus::staged) return;
    spdlog::info("msg=\"node is staged and owns no data until a plan is committed\" node={}",
                 log_value(name));
    print_now(name + " has joined and owns no data yet; " +
              (state->autopilot.enabled ? "the autopilot adds it once it is stable"
                                        : "run ouro cluster plan"));
  }

  const ServeCommand& command_;
  Config config_;              // what it runs with at this moment
  const std::string address_;  // on which it listens
  const std::string data_path_ = absolute_path(config_.data_dir);
  net::IoWorld& world_;
  node::Node& node_;
  SpanExport& spans_;
  ProcessBudget& budget_;
  TlsService& tls_;
  ServiceManager& manager_;
  StartupServer& startup_;
  ProcessFaults& faults_;
  api::CorsPolicy& cors_;
  const ReloadListener& reloads_;
  Status outcome_;
  std::atomic<bool> read_only_ = false;
  std::vector<std::unique_ptr<api::ReadOnly>> doors_;  // before what they let in
  std::vector<std::unique_ptr<net::HttpServer>> servers_;
  bool asked_ = false;  // by a signal
  bool opening_ = false, up_ = false, ending_ = false, quiet_ = false, drained_ = false;
  ClusterLog news_;
  ShutdownWatchdog watchdog_{world_};
  Nursery nursery_;
};

bool allows_drain(const Error& why) {
  return why.code == ErrorCode::closed || why.code == ErrorCode::io || is_disk_error(why);
}

Result<std::unique_ptr<node::Node>> open_node(net::IoWorld& world, node::NodeConfig told,
                                              std::function<void(Error)> must_end) {
  const Result<std::vector<std::string>> warnings = restrict_data_directory(told.directory);
  if (!warnings) return warnings.error();
  for (const std::string& warning : *warnings)
    spdlog::warn("msg=\"the data directory is not private\" why={:?}", warning);
  return node::Node::open(world, std::move(told), std::move(must_end));
}

net::IoWorldOptions world_options(const Config& config, const std::string& address,
                                  const ProcessBudget& budget, TlsService& tls) {
  net::IoWorldOptions options;
  options.loops = budget.loops();
  options.peers.queued_bytes_max = budget.memory().peer_queue;
  options.peers.tls = tls.peers();
  options.peers.address_map = *address_map(config);  // settle_config() has checked it
  options.peer_host = address;
  options.peer_port = config.node().peer_port;
  return options;
}

void set_master_key_source(const Config& config, node::NodeConfig& told) {
  if (const MasterKeySource keys{config.encryption_key_file, config.encryption_key_command};
      keys.is_set()) {
    disable_core_dumps();
    told.load_master_keys = [keys] { return load_master_keys(keys); };
  }
}

void set_storage_threads(const Config& config, std::size_t loops, node::NodeConfig& told) {
  const StorageThreads threads = storage_threads(config, loops);
  told.read_threads = threads.reads;
  told.compaction_threads = threads.compaction;
}

void set_machine(net::IoWorld& world, node::NodeConfig& told) {
  told.machine_boot = net::monotonic_clock_id();
  told.resolve = [&world](std::string host, Instant deadline) {
    return net::host_addresses(world.control(), std::move(host), deadline);
  };
}

Status serve(const ServeCommand& command, const Config& config, ServiceManager& manager) {
  const ReloadListener reloads;
  const Result<std::string> address = resolve_bind(config);
  if (!address) return address.error();
  ProcessBudget budget(config, net::read_cgroup_limits());
  const Result<std::unique_ptr<TlsService>> tls = TlsService::open(config);
  if (!tls) return tls.error();
  api::CorsPolicy cors(config.cors_origins);
  net::IoWorld world(world_options(config, *address, budget, **tls));
  SpanExport spans;
  StartupServer startup(world.loop(0), config, *address, (*tls)->http(), manager, cors);
  ProcessFaults faults(config, budget, **tls, spans);
  Run* running = nullptr;
  const auto must_end = [&running, &world](Error why) {
    if (!allows_drain(why) || running == nullptr) leave(why);
    post_to(world.loop(0).executor(), [&running, why = std::move(why)] { running->must_end(why); });
  };
  node::NodeConfig told = node_config(config);
  set_storage_threads(config, world.loop_count(), told);
  startup.report_waits(told);
  told.spans = &spans;
  told.cors = &cors;
  told.faults = [&faults] { return faults.current(); };
  told.trust = [&tls] { return (*tls)->trust_document(); };
  set_machine(world, told);
  set_master_key_source(config, told);
  told.resources = [&budget, &tls] {
    Resources found = budget.resources();
    found.tls = (*tls)->report();
    return found;
  };
  told.reload = [&running] { return running->reload_as_json(); };
  Result<std::unique_ptr<node::Node>> node = open_node(world, std::move(told), must_end);
  if (!node && startup.report_failure(node.error())) run_until_signal(world, reloads);
  if (!node) return node.error();
  if (const Status ports = check_listen_ports(config, *address); !ports) leave(ports);
  (*node)->start();
  bool abandoned = false;
  Status outcome;
  {
    Run run(command, config, *address, world, **node, spans, budget, **tls, manager, startup,
            faults, cors, reloads);
    running = &run;
    net::Signals signals(world.loop(0).executor(), [&run](int number) { run.on_signal(number); });
    manager.storage_opened();
    run.begin();
    world.run();
    outcome = run.outcome();
    if (!run.drained()) leave(outcome);
    abandoned = run.abandons_requests();
  }
  node->reset();
  spdlog::info("msg=\"node stopped\"");
  if (abandoned) leave(outcome);  // destroying their coroutines would touch the node
  return outcome;
}

}  // namespace

int run_node(const ServeCommand& command, const Config& config) {
  net::defer_reload_signal();
  use_huge_pages_for_heap();
  net::keep_files_private();
  ServiceManager manager;
  start_log(config.log_level, config.log_format);
  net::on_thread_limit(leave_at_thread_limit);
  manager.opening_storage();
  Status served = check_directories(config);
  if (served) served = serve(command, config, manager);
  if (!served) print_fatal(served.error().message);
  flush_log();
  return served ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace ouro::server
