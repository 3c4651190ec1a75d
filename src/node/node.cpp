#include "node/node.hpp"

#include "api/http/audit_record.hpp"
#include "api/http/text.hpp"
#include "api/monitoring/documents/workers_json.hpp"
#include "api/monitoring/usage/size_report.hpp"
#include "api/monitoring/vitals/observatory.hpp"
#include "cluster/connectivity.hpp"
#include "cluster/relay/relay_world.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/arc_figures.hpp"
#include "kv/flow/value_throttle.hpp"
#include "kv/rebuild/refill.hpp"
#include "kv/repair/node_repair.hpp"
#include "kv/storage/halving.hpp"
#include "node/administration.hpp"
#include "node/autopilot/autopilot.hpp"
#include "node/autopilot/rejoin.hpp"
#include "node/autopilot/rejoin_cleaner.hpp"
#include "node/bootstrap/bootstrapper.hpp"
#include "node/bootstrap/upgrade_wait.hpp"
#include "node/clock_monitor.hpp"
#include "node/control.hpp"
#include "node/data_documents.hpp"
#include "node/join.hpp"
#include "node/loop_services.hpp"
#include "node/memory_plan.hpp"
#include "node/node_access.hpp"
#include "node/readiness.hpp"
#include "node/region_setting.hpp"
#include "node/repaired_meta.hpp"
#include "node/scrub/node_scrubs.hpp"
#include "node/self_check.hpp"
#include "node/standing_faults.hpp"
#include "node/storage.hpp"
#include "node/strong/strong_supervisor.hpp"
#include "node/upkeep/directory_monitor.hpp"
#include "node/upkeep/retention_monitor.hpp"
#include "node/upkeep/storage_supervisor.hpp"
#include "node/usage_monitor.hpp"
#include "node/worker_reports.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr Duration poll_again = 5ms;
constexpr Duration settling_time = 200ms;
constexpr Duration settling_max = 2s;

kv::Pace::Limits pace_limits(const NodeConfig& config) {
  kv::Pace::Limits limits;
  if (config.transfer_bytes_per_second != 0) limits.most = config.transfer_bytes_per_second;
  limits.priority = config.background_priority;
  return limits;
}

}  // namespace

class Node::Impl {
 public:
  Impl(World& world, NodeConfig config, Storage storage, std::function<void(Error)> failed)
      : world_(world),
        config_(std::move(config)),
        storage_(std::move(storage)),
        failed_(std::move(failed)),
        reader_(*storage_.data, *storage_.read_lanes),
        hint_reader_(*storage_.data, *storage_.read_lanes, *storage_.transfer_lane),
        supervisor_(world_.control(), storage_, config_,
                    [this] { return strong_->loops().trim_logs(); }),
        directory_monitor_({world_.control(), world_.files(), *storage_.scrub_lane,
                            [this](Error why) { fail(std::move(why)); }}),
        nursery_(world.control().executor(), world.control().clock()) {
    while (run_ == 0) run_ = world.control().random().next();
    log_worker_events(world_);
    set_fairness(config_);
  }

  // The databases and lanes go first: with them goes whatever waits for them, while what it refers
  // to still stands.
  ~Impl() {
    storage_.read_lanes.reset();
    storage_.scrub_lane.reset();
    storage_.transfer_lane.reset();
    storage_.plan_lane.reset();
    storage_.upkeep_lane.reset();
    storage_.key_lane.reset();
    if (strong_) strong_->shut();
    storage_.data.reset();
    storage_.meta.reset();
    storage_.commit_lane.reset();
    storage_.meta_lane.reset();
  }

  void start() { nursery_.spawn(live()); }

  Task<Status> ready() { return on_executor(world_.control().executor(), ready_here()); }

  Task<void> change(NodeConfig config) {
    return on_executor(world_.control().executor(), change_here(std::move(config)));
  }

  Task<Status> reload_keys() { return supervisor_.reload_keys(); }
  Task<void> retire() { return on_executor(world_.control().executor(), retire_here()); }
  bool is_retired() { return readiness_.was_told(world_.control().clock().now()); }

  Task<void> interrupt_requests() { return on_loops(&LoopServices::interrupt_requests); }

  Task<void> close() { return on_executor(world_.control().executor(), close_here()); }

  const cluster::Identity& identity() const { return *identity_; }
  bool has_founded() const { return bootstrapper_ && bootstrapper_->has_founded(*identity_); }
  const cluster::Metadata& metadata() const { return control_->metadata(); }
  cluster::Administration& administration() { return *administration_; }
  kv::RepairDesk& repair() { return *repair_; }
  StrongSupervisor& strong() { return *strong_; }
  LoopServices& services(std::size_t loop) { return *loops_.at(loop); }
  /// Probes and scrapers keep coming: only who uses data counts.
  void note_client(std::size_t loop, const HttpHead& head) {
    if (!readiness_.retires()) return;
    // The DynamoDB API is at POST /.
    if (head.method != HttpMethod::post && !head.target.starts_with("/v1/")) return;
    readiness_.served(world_.loop(loop).clock().now());
  }

 private:
  /// Runs `step` of each loop's services on that loop, one after another.
  Task<void> on_loops(Task<void> (LoopServices::*step)()) {
    for (const auto& services : loops_) {
      Task<void> done = on_executor(services->loop.executor(), (*services.*step)());
      co_await std::move(done);
    }
  }

  void fail(Error why) {
    if (failed_ && !closing_) failed_(std::move(why));
  }

  Task<void> live() {
    directory_monitor_.start();
    supervisor_.start();
    Status begun = co_await begin();
    // What a database says that has failed. To others it means that this node left as it was asked.
    if (!begun && !closing_ && begun.error().code == ErrorCode::closed)
      begun = Error{ErrorCode::io, begun.error().message};
    if (!begun) fail(begun.error());
    begun_ = std::move(begun);
  }

  Task<Result<cluster::Identity>> settle_identity() {
    const auto known = cluster::read_identity(*storage_.meta, system_table);
    if (!known) co_return known.error();
    if (*known) {
      const Result<cluster::Identity> resumed = resume_identity(world_, storage_, config_);
      if (resumed || resumed.error().code != ErrorCode::denied) co_return resumed;
      co_return co_await reconsider_refusal(world_, storage_, config_, resumed.error());
    }
    bootstrapper_ = std::make_unique<Bootstrapper>(
        Bootstrapper::Parts{world_, storage_, config_, run_, closing_});
    co_return co_await bootstrapper_->run();
  }

  Task<Status> take_part() {
    world_.region_links().set_bulk_rate(config_.region_bytes_per_second);
    const Status part = co_await control_->begin(closing_);
    if (!part) co_return part;
    enable_current_formats(*storage_.data, config_);
    co_return check_region_setting(*storage_.meta, *control_->metadata().view(), identity_->node,
                                   config_.region);
  }

  Task<Status> begin() {
    const Status sound =
        forget_after_repair(storage_, world_.files(), config_, world_.control().random());
    if (!sound) co_return sound.error();
    const Result<cluster::Identity> identity = co_await settle_identity();
    if (!identity) co_return identity.error();
    identity_ = *identity;
    const Status listening = co_await world_.start_peers(peer_identity_of(*identity_));
    if (!listening) co_return listening.error();
    co_await world_.start(identity_->node);

    const auto failed = [this](Error why) { fail(std::move(why)); };
    hint_reader_.changed(1);  // nobody has looked yet whether there are any
    control_ = std::make_unique<Control>(Control::Parts{world_, storage_, hint_reader_, config_,
                                                        *identity_, run_, bootstrapper_ != nullptr},
                                         failed);
    administration_ = std::make_unique<NodeAdministration>(
        world_.control(), *control_, *storage_.plan_lane, config_.transfer_bytes_per_second);
    administration_->set_rate(pace_limits(config_), world_.loop_count(),
                              config_.region_bytes_per_second);
    const Status part = co_await take_part();
    if (!part) co_return part.error();
    supervisor_.monitor(*control_, identity_->node, failed, [this] { return is_cut_off(); });
    const Result<unsigned> stored = co_await cut_arcs();
    if (!stored) co_return stored.error();
    reader_.stored_from(*stored);
    const kv::HomeMap map{world_.loop_count(), *stored};
    if (const Status built = build_loops(map); !built) co_return built.error();
    build_scrubs();
    build_autopilot();
    hint_reader_.changed(-1);
    homes_ = std::make_unique<kv::Homes>(LoopServices::homes_of(loops_), map, kv::Homes::nowhere);
    transfer_homes_ =
        std::make_unique<kv::TransferHomes>(*homes_, LoopServices::transfers_of(loops_));
    kv::RepairedNode node{*storage_.data,
                          world_.files(),
                          config_.directory + "/data",
                          *transfer_homes_,
                          control_->metadata(),
                          world_.control().clock(),
                          identity_->node,
                          closing_};
    kv::IndexBuilder& indexes = *loops_.front()->indexes;
    const Status loaded =
        co_await supervisor_.load(node, reader_.rebuilding(), indexes, identity_->instance);
    if (!loaded) co_return loaded;
    co_await on_loops(&LoopServices::start);
    control_->serve(*transfer_homes_, reader_.rebuilding(), indexes);
    Task<void> observing = on_executor(world_.loop(0).executor(), observe());
    co_await std::move(observing);
    scrub_->start();
    start_autopilot();
    supervisor_.start_upkeep();
    if (const Status started = strong_->start(); !started) co_return started;
    co_return co_await access_->start();
  }

  // Only the autopilot acts on relays: through them, the node does its part in a topology change.
  bool is_cut_off() const {
    const cluster::ReplicatedMetadata& known = control_->metadata();
    return std::ranges::count(readiness_.faults(), "peer_port_blocked", &api::NodeFault::code) >
               0 ||
           (known.state()->autopilot.enabled &&
            cluster::is_cut_off(*known.view(), identity_->node, world_.relayed_callers()));
  }

  void build_autopilot() {
    const auto audit = [this](const std::string& what, bool refused) {
      api::AuditRecord record{api::AuditRecord::Event::change, refused ? "refused" : "ok"};
      record.detail = what;
      api::write_audit(access_->control(), world_.control().clock().wall(), nullptr, record);
    };
    autopilot_.emplace(Autopilot::Parts{world_, *control_, storage_, config_, reader_.rebuilding(),
                                        *loops_.front()->hints, audit});
    administration_->set_autopilot(autopilot_->peer());
  }

  void start_autopilot() {
    autopilot_->start();
    if (!is_rejoining(world_.files(), config_.directory)) return;
    cleaner_.emplace(
        RejoinCleaner::Parts{world_, *control_, *storage_.upkeep_lane, config_.directory});
    cleaner_->start();
  }

  void build_scrubs() {
    const auto turn = [&first = *loops_.front()](std::size_t bytes) {
      return on_executor(first.loop.executor(), first.governor.admit(bytes));
    };
    NodeScrubs::Parts parts{world_.control(), storage_, control_->metadata(), {}, turn};
    for (const auto& services : loops_) parts.homes.push_back({&services->loop, &services->scrub});
    scrub_.emplace(parts, config_);
    scrub_->provide(loops_.front()->documents);
  }

  unsigned ring_bits() const {
    return static_cast<unsigned>(std::countr_zero(control_->metadata().view()->ring().arc_count()));
  }

  // The last run may have heard of more arcs than the log on this disk tells of. What it stored has
  // no place in the ring of before, so this one waits until it has heard of them again.
  Task<Result<unsigned>> cut_arcs() {
    Result<unsigned> stored =
        co_await kv::cut_stored_arcs(*storage_.data, *storage_.transfer_lane, ring_bits());
    Clock& clock = world_.control().clock();
    while (stored && ring_bits() < *stored && !closing_)
      co_await sleep_until(clock, clock.now() + poll_again);
    if (closing_) co_return Error{ErrorCode::closed, "the node shut down during startup"};
    co_return stored;
  }

  Task<std::string> tell_settings() const { co_return config_.settings; }
  Task<std::string> trust_document() const { co_return config_.trust(); }
  Task<std::string> workers_document() {
    co_return api::workers_json(worker_statuses(world_), world_.loop(0).clock());
  }
  Task<void> set_settings(std::string settings) {
    config_.settings = std::move(settings);
    co_return;
  }

  void set_fairness(const NodeConfig& config) {
    usage_.paces = !config.no_fair_pacing;
    storage_.read_lanes->set_background_weight(kv::background_weight(config.background_priority));
  }

  Task<void> change_here(NodeConfig config) {
    administration_->set_rate(pace_limits(config), world_.loop_count(),
                              config.region_bytes_per_second);
    world_.region_links().set_bulk_rate(config.region_bytes_per_second);
    scrub_->change(config);
    set_fairness(config);
    co_await access_->change(config);
    const LoopServices::Terms terms{config.http_names, pace_limits(config), config.slow_request};
    for (const auto& services : loops_) {
      Task<void> changed = on_executor(services->loop.executor(), services->change(terms));
      co_await std::move(changed);
    }
    Task<void> told =
        on_executor(world_.loop(0).executor(), set_settings(std::move(config.settings)));
    co_await std::move(told);
  }

  Status build_loops(kv::HomeMap map) {
    if (Status loaded = reader_.archive().load(*storage_.data, memory_.request_archive); !loaded)
      return loaded;
    const Result<bool> unswept = has_unswept_rows(*storage_.meta);
    if (!unswept) return unswept.error();
    time_.emplace(world_, control_->metadata(), identity_->node, *storage_.horizon);
    access_.emplace(NodeAccess::Parts{world_, time_->loop(0), *control_, *administration_, storage_,
                                      identity_->node, time_->clock(0)},
                    config_);
    strong_.emplace(StrongSupervisor::Parts{world_, storage_, config_, control_->metadata(),
                                            *administration_, identity_->node, *time_,
                                            [this](engine::Db& db) {
                                              scrub_->add({"strong", db});
                                            },
                                            [this](std::size_t loop, Instant deadline) {
                                              return services(loop).drain_writes(deadline);
                                            },
                                            [this] {
                                              if (self_check_) self_check_->wake();
                                            }});
    control_->on_change([this] { strong_->wake(); });
    const LoopServices::Parts parts{*storage_.data,
                                    reader_,
                                    hint_reader_,
                                    *storage_.transfer_lane,
                                    storage_.read_lanes->long_jobs(),
                                    control_->metadata(),
                                    control_->liveness(),
                                    control_->fence(),
                                    *administration_,
                                    {identity_->node, identity_->boot},
                                    map,
                                    readiness_,
                                    pace_limits(config_),
                                    *storage_.horizon,
                                    *time_,
                                    hint_arrivals_,
                                    config_.hints,
                                    repair_limits(),
                                    config_.http_names,
                                    {},
                                    config_.spans,
                                    config_.slow_request,
                                    config_.record_aws_settings,
                                    config_.cors,
                                    &value_throttle_,
                                    memory_.responses_per_loop,
                                    memory_.parsed_per_loop,
                                    &access_->control(),
                                    &strong_->loops(),
                                    &usage_,
                                    *unswept,
                                    [this] { forget_unswept_rows(*storage_.meta); }};
    for (std::size_t i = 0; i < world_.loop_count(); ++i)
      loops_.push_back(std::make_unique<LoopServices>(time_->loop(i), i, parts));
    for (const auto& services : loops_) {
      const Status loaded = services->home.load();
      if (loaded) continue;
      loops_.clear();  // never connected nor started: there is nothing to close
      return loaded;
    }
    // A disk that was rolled back looks like a restart. A first run has acknowledged nothing.
    if (identity_->boot > 1)
      for (const auto& services : loops_) services->repair.begin_catch_up();
    std::vector<kv::NodeRepair::Part> parts_of_repair;
    for (const auto& services : loops_)
      parts_of_repair.push_back({&services->loop, &services->repair, &services->scrub});
    repair_ = std::make_unique<kv::NodeRepair>(std::move(parts_of_repair),
                                               [this] { return loops_[0]->sweep->removed(); });
    api::Traffic traffic{config_.spans};
    for (const auto& services : loops_) traffic.answers.push_back(&services->http_counts);
    observatory_ =
        std::make_unique<api::Observatory>(instruments(), std::move(traffic), world_.loop(0),
                                           loops_.front()->documents, api::hex16(run_));
    LoopServices::connect(loops_, *repair_, *observatory_);
    std::vector<kv::ArcSurvey::Load> loads;
    for (const auto& services : loops_)
      loads.push_back({&services->loop, &services->store->load()});
    arcs_.emplace(kv::ArcSurvey::Parts{std::move(loads), *storage_.data, *storage_.transfer_lane,
                                       world_.control(), control_->sizes(), control_->metadata()});
    provide_documents(loops_.front()->documents);
    return {};
  }

  /// Those that tell of the whole node.
  void provide_documents(api::NodeDocuments& documents) {
    provide_data_documents(documents, {world_.control(), *control_, *administration_, *repair_,
                                       *arcs_, strong_->loops()});
    documents.provide("config", [this](const api::DocumentRequest&) { return tell_settings(); });
    documents.provide("workers",
                      [this](const api::DocumentRequest&) { return workers_document(); });
    if (config_.reload)
      documents.provide("reload", [this](const api::DocumentRequest&) { return config_.reload(); });
    if (config_.trust)
      documents.provide("trust", [this](const api::DocumentRequest&) { return trust_document(); });
    ClockMonitor::provide(documents);
    access_->provide(documents);
    supervisor_.provide(documents);
    usage_monitor_.emplace(
        UsageMonitor::Parts{world_.loop(0), documents, control_->metadata(), usage_});
    retention_.emplace(RetentionMonitor::Parts{world_.loop(0), documents, *control_, *storage_.data,
                                               *repair_, strong_->loops()});
  }

  kv::RepairLimits repair_limits() const {
    kv::RepairLimits limits = config_.repair;
    limits.log_bytes /= world_.loop_count();
    return limits;
  }

  api::Instruments instruments() {
    api::Instruments all{
        identity_->node,      config_.resources,
        config_.memory_bytes, control_->metadata(),
        *administration_,     {{"data", *storage_.data}, {"meta", *storage_.meta}}};
    for (const auto& services : loops_) {
      all.statistics.push_back(&services->statistics);
      all.pulses.push_back(&services->pulse);
    }
    all.access = &access_->control();
    all.usage = &usage_;
    all.read_waits = &storage_.read_lanes->waits();
    all.clock_offsets = [this] { return time_->peer_offsets(); };
    all.region_lags = [this] { return repair_->region_lags(); };
    all.arc_findings = [this](Instant now) { return repair_->findings(now); };
    all.region_backlog = [this] { return loops_.front()->sync_barrier->backlog(); };
    all.https = config_.https;
    all.shards = [this] { return strong_->report(); };
    all.faults = [this] { return readiness_.faults(); };
    all.routes = [this] { return world_.lasting_routes(); };
    all.region_traffic = [this] { return world_.region_links().traffic(); };
    all.autopilot = [this] { return autopilot_->own_report(); };
    all.storage = [this] { return supervisor_.report(); };
    all.workers = [this] {
      return api::WorkerReport{worker_statuses(world_), world_.control().clock().now()};
    };
    return all;
  }

  SelfSigns self_signs() {
    const raft::GroupStatus group = control_->metadata().group().status();
    SelfSigns signs{standing_conditions(*control_, config_, storage_, access_->control(), loops_)};
    for (api::NodeFault& fault : worker_faults(worker_statuses(world_)))
      signs.conditions.push_back({std::move(fault)});
    for (api::NodeFault& fault :
         api::quota_faults(*usage_.sizes().with_quota, *control_->metadata().view()))
      signs.conditions.push_back({std::move(fault)});
    for (api::NodeFault& fault : supervisor_.faults())
      signs.conditions.push_back({std::move(fault)});
    signs.refilling = supervisor_.is_refilling();
    if (group.stopped) signs.metadata_stopped = group.problem;
    signs.foreign_peer = control_->monitor().foreign_peer().value_or("");
    signs.forgot = group.forgot;
    signs.shard_faults = strong_->faults();
    signs.registered = control_->fence().may_mint();
    signs.epoch = control_->metadata().view()->epoch();
    const std::shared_ptr<const cluster::LivenessView> liveness = control_->liveness().view();
    for (const cluster::MemberLiveness& member : liveness->members)
      if (member.state == cluster::swim::State::alive)
        signs.peer_epoch = std::max(signs.peer_epoch, member.epoch);
    const auto reachable = [this](NodeId node) { return world_.control().peers().reachable(node); };
    signs.requests = world_.control_requests();
    for (const cluster::MemberLiveness& member : liveness->members)
      if (member.id != identity_->node && reachable(member.id))
        signs.expects_requests = group.role != raft::Role::leader;
    for (const auto& services : loops_) {
      signs.catching_up = signs.catching_up || services->repair.startup_lag().any_behind(reachable);
      signs.repair_paused = signs.repair_paused || services->repair.is_paused();
      signs.history_short = signs.history_short || services->repair.is_history_short();
      signs.missed_epoch = std::max(signs.missed_epoch, services->store->missed_epoch());
    }
    return signs;
  }

  Task<void> observe() {
    observatory_->start();
    retention_->start();
    co_await usage_monitor_->start();
  }

  // Clients come when this has ended, and perhaps the next node is restarted: so the others should
  // have this one back. Where they cannot be reached it serves all the same: it reads, and others
  // coordinate writes.
  Task<Status> ready_here() {
    Clock& clock = world_.control().clock();
    while (!begun_) co_await sleep_until(clock, clock.now() + poll_again);
    const Instant patience = clock.now() + settling_time;
    const Instant enough = clock.now() + settling_max;
    while (*begun_ && !closing_ && !settled_ && clock.now() < enough &&
           !control_->is_settled(patience))
      co_await sleep_until(clock, clock.now() + poll_again);
    if (*begun_ && !closing_ && !self_check_) {
      self_check_.emplace(world_.control(), readiness_, [this] { return self_signs(); });
      self_check_->start();
    }
    settled_ = true;  // others may leave later: that makes a node that serves no less ready
    co_return *begun_;
  }

  Task<void> retire_here() {
    readiness_.retire();
    supervisor_.retire();
    if (strong_) co_await strong_->retire();
    if (control_) co_await control_->hand_over();
  }

  Task<void> close_here() {
    closing_ = true;
    supervisor_.retire();
    co_await nursery_.close();
    if (self_check_) co_await self_check_->close();
    co_await supervisor_.close();
    co_await directory_monitor_.close();
    if (scrub_) co_await scrub_->close();
    if (retention_) co_await on_executor(world_.loop(0).executor(), retention_->close());
    if (usage_monitor_) co_await on_executor(world_.loop(0).executor(), usage_monitor_->close());
    if (observatory_) {
      Task<void> closed = on_executor(world_.loop(0).executor(), observatory_->close());
      co_await std::move(closed);
    }
    if (cleaner_) co_await cleaner_->close();
    if (autopilot_) autopilot_->stop();
    if (control_) co_await control_->close();
    if (autopilot_) co_await autopilot_->close();
    if (access_) co_await access_->close();
    if (strong_) co_await strong_->close();
    co_await on_loops(&LoopServices::close);
    co_await world_.close();
  }

  cluster::RelayWorld world_;
  NodeConfig config_;
  Storage storage_;
  std::function<void(Error)> failed_;
  std::uint64_t run_ = 0;  // names this process
  kv::LocalReader reader_;
  kv::HintReader hint_reader_;
  kv::HintArrivals hint_arrivals_;
  const MemoryPlan memory_ = plan_memory(config_.memory_bytes, world_.loop_count());
  kv::ValueThrottle value_throttle_{{memory_.commits, memory_.reads},
                                    [this] { return storage_.data->pressure(); }};
  api::NodeUsage usage_;
  Readiness readiness_;
  std::optional<cluster::Identity> identity_;
  std::unique_ptr<Bootstrapper> bootstrapper_;  // only if the directory was empty
  std::unique_ptr<Control> control_;
  std::unique_ptr<NodeAdministration> administration_;
  std::optional<ClockMonitor> time_;
  std::optional<NodeAccess> access_;
  std::optional<StrongSupervisor> strong_;
  std::vector<std::unique_ptr<LoopServices>> loops_;
  std::unique_ptr<api::Observatory> observatory_;
  std::unique_ptr<kv::Homes> homes_;  // as seen from the control loop
  std::unique_ptr<kv::TransferHomes> transfer_homes_;
  std::unique_ptr<kv::NodeRepair> repair_;
  std::optional<kv::ArcSurvey> arcs_;
  std::optional<NodeScrubs> scrub_;
  std::optional<Autopilot> autopilot_;
  std::optional<RejoinCleaner> cleaner_;
  std::optional<UsageMonitor> usage_monitor_;
  std::optional<RetentionMonitor> retention_;
  std::optional<SelfCheck> self_check_;
  StorageSupervisor supervisor_;
  DirectoryMonitor directory_monitor_;
  std::optional<Status> begun_;
  bool settled_ = false;  // it was ready once
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

Result<std::unique_ptr<Node>> Node::open(World& world, NodeConfig config,
                                         std::function<void(Error)> failed) {
  Result<Storage> storage =
      Storage::open(world, config, [&] { return prepare_rejoin(world.files(), config); });
  if (!storage) return storage.error();
  if (const Status settled = settle_founding(config, *storage); !settled) return settled.error();
  if (const Status checked = check_config(config, *storage); !checked) return checked.error();
  auto impl =
      std::make_unique<Impl>(world, std::move(config), std::move(*storage), std::move(failed));
  return std::unique_ptr<Node>(new Node(std::move(impl)));
}

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::~Node() = default;

void Node::start() { impl_->start(); }
Task<Status> Node::ready() { return impl_->ready(); }
Task<void> Node::change(NodeConfig config) { return impl_->change(std::move(config)); }
Task<Status> Node::reload_keys() { return impl_->reload_keys(); }
Task<void> Node::retire() { return impl_->retire(); }
bool Node::is_retired() const { return impl_->is_retired(); }
Task<void> Node::interrupt_requests() { return impl_->interrupt_requests(); }
Task<void> Node::close() { return impl_->close(); }
const cluster::Identity& Node::identity() const { return impl_->identity(); }
bool Node::has_founded() const { return impl_->has_founded(); }
const cluster::Metadata& Node::metadata() const { return impl_->metadata(); }
cluster::Administration& Node::administration() { return impl_->administration(); }
kv::RepairDesk& Node::repair() { return impl_->repair(); }
HttpHandler& Node::http(std::size_t loop) { return *impl_->services(loop).guard; }
void Node::answered(std::size_t loop, const HttpHead& head, const HttpResponse& response,
                    Duration taken) {
  impl_->note_client(loop, head);
  impl_->services(loop).http->answered(head, response, taken);
}
kv::Coordinator& Node::coordinator(std::size_t loop) { return *impl_->services(loop).store; }
const kv::Statistics& Node::statistics(std::size_t loop) {
  return impl_->services(loop).statistics;
}
kv::Hints& Node::hints(std::size_t loop) { return *impl_->services(loop).hints; }
kv::Batcher& Node::batcher(std::size_t loop) { return impl_->services(loop).many->batcher(); }
kv::Lister& Node::lister(std::size_t loop) { return impl_->services(loop).many->lister(); }
kv::BackupSource& Node::backup_source(std::size_t at) {
  return impl_->services(at).many->backup_source();
}
kv::Watcher& Node::watcher(std::size_t loop) { return impl_->services(loop).many->watcher(); }
strong::Service& Node::strong(std::size_t loop) { return impl_->strong().loops().service(loop); }
strong::Admin& Node::strong_admin(std::size_t loop) { return impl_->strong().loops().admin(loop); }
strong::Report Node::shard_report() const { return impl_->strong().report(); }

}  // namespace ouro::node
