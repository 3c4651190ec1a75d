#include "api/http/region_names.hpp"
#include "api/monitoring/metrics/metrics_parts.hpp"
#include "api/monitoring/overview/arc_health.hpp"
#include "cluster/state/follower.hpp"
#include "cluster/swim/serving.hpp"

#include <chrono>
#include <map>
#include <set>
#include <string>

namespace ouro::api {
namespace {

using cluster::swim::State;

/// Beyond so many peers nobody looks at single ones, and their series would be many.
constexpr std::size_t peers_max = 64;

}  // namespace

void write_identity(Exposition& out, const Instruments& instruments, const Vitals& vitals) {
  out.gauge("ouro_build_info", "Version of the running build; always 1.");
  out.sample(1, {{"version", vitals.version}});
  const auto view = instruments.metadata.view();
  const cluster::Node* const self = view->node(instruments.self);
  out.gauge("ouro_node_info", "Name and zone of this node; always 1.");
  if (self != nullptr) {
    Labels labels{{"node", self->name}, {"zone", self->zone}};
    if (shows_regions(*view))
      labels.emplace_back("region", view->region_name(view->region_of(self->id)));
    out.sample(1, labels);
  }
  std::set<std::string> codes;
  for (const NodeFault& fault : vitals.faults)
    if (!fault.transient) codes.insert(fault.code);
  if (!vitals.storage_problem.empty()) codes.insert("storage_failed");
  out.gauge("ouro_node_fault", "1 for each lasting fault that this node reports to ouro doctor.");
  for (const std::string& code : codes) out.sample(1, {{"code", code}});
}

void write_cluster(Exposition& out, const Instruments& instruments, WallTime now) {
  const auto view = instruments.metadata.view();
  const auto liveness = instruments.administration.liveness();
  std::map<State, std::size_t> nodes{{State::alive, 1}, {State::suspect, 0}, {State::dead, 0}};
  for (const cluster::MemberLiveness& member : liveness->members) ++nodes[member.state];
  out.gauge("ouro_cluster_nodes", "Cluster members by liveness, as seen by this node.");
  out.sample(number(nodes[State::alive]), {{"state", "alive"}});
  out.sample(number(nodes[State::suspect]), {{"state", "suspect"}});
  out.sample(number(nodes[State::dead]), {{"state", "dead"}});

  const ArcHealth arcs = arc_health(*view, [&](NodeId node) {
    const cluster::MemberLiveness* const member = liveness->find(node);
    return (member == nullptr || member->state != State::dead) &&
           cluster::is_serving(*liveness, node);
  });
  out.gauge("ouro_cluster_arcs",
            "Arcs (partitions) by replica availability, as seen by this node.");
  out.sample(number(arcs.full), {{"state", "full"}});
  out.sample(number(arcs.quorum), {{"state", "quorum"}});
  out.sample(number(arcs.unavailable), {{"state", "unavailable"}});
  instruments.replication->scraped = true;
  const std::shared_ptr<const Replication> verdict = instruments.replication->verdict.share();
  const std::string_view current = name(verdict ? verdict->state : ReplicationState::unknown);
  out.gauge("ouro_cluster_replication",
            "1 for the replication state of all arcs and shards; unknown at the first scrape.");
  for (const std::string_view each : replication_state_names)
    out.sample(each == current ? 1 : 0, {{"state", std::string(each)}});
  out.gauge("ouro_ring_epoch", "Cluster metadata epoch that this node has applied.");
  out.sample(number(view->epoch()));
  out.gauge("ouro_peers_relayed", "Members that this node reaches only through another member.");
  out.sample(number(instruments.routes().size()));
  const auto state = instruments.administration.state();
  out.gauge("ouro_backup_last_success_timestamp_seconds",
            "When the cluster's last successful backup finished; absent if none is recorded.");
  if (state->last_backup) out.sample(number(state->last_backup->finished_us) / 1e6);
  out.gauge("ouro_backup_restorable_timestamp_seconds",
            "Newest restorable time of the slowest followed bucket; absent without a follower.");
  if (state->follower) out.sample(number(cluster::followed_until(*state->follower)) / 1e6);
  out.gauge("ouro_trigger_lag_seconds",
            "A trigger's last reported lag, plus the age of that report.");
  for (const cluster::TriggerReport& report : state->triggers)
    out.sample(number(cluster::seconds_since(report.delivered_us, now).count()),
               {{"checkpoint_bucket", report.bucket}, {"trigger", report.key}});
  out.gauge("ouro_trigger_dead_letters",
            "A trigger's stored dead letters at its last report, counted up to 1,000.");
  for (const cluster::TriggerReport& report : state->triggers)
    out.sample(number(report.dead_letters),
               {{"checkpoint_bucket", report.bucket}, {"trigger", report.key}});

  if (liveness->members.size() > peers_max) return;
  out.gauge("ouro_peer_round_trip_seconds", "Median round-trip time of recent probes to a peer.");
  for (const cluster::MemberLiveness& member : liveness->members)
    if (const cluster::Node* const peer = view->node(member.id))
      out.sample(std::chrono::duration<double>(member.round_trip_median).count(),
                 {{"peer", peer->name}});
}

void write_regions(Exposition& out, const Vitals& vitals) {
  out.gauge("ouro_region_lag_seconds", "How far this node is behind another region.");
  for (const RegionLink& link : vitals.region_links)
    if (link.lag)
      out.sample(std::chrono::duration<double>(*link.lag).count(), {{"region", link.region}});
  out.counter("ouro_region_link_bytes", "Bytes exchanged with another region, after compression.");
  for (const RegionLink& link : vitals.region_links) {
    out.sample(number(link.bytes_sent), {{"region", link.region}, {"direction", "sent"}});
    out.sample(number(link.bytes_received), {{"region", link.region}, {"direction", "received"}});
  }
}

void write_clocks(Exposition& out, const Instruments& instruments) {
  const auto view = instruments.metadata.view();
  if (view->nodes().size() > peers_max + 1) return;
  out.gauge("ouro_clock_skew_seconds",
            "Offset of a peer's clock from this node's; negative if the peer is behind.");
  for (const auto& [id, ahead] : instruments.clock_offsets())
    if (const cluster::Node* const peer = view->node(id))
      out.sample(std::chrono::duration<double>(ahead).count(), {{"peer", peer->name}});
}

void write_hints(Exposition& out, const Instruments& instruments, const Vitals& vitals) {
  out.gauge("ouro_hints", "Hints pending on this node: usually one per key and target.");
  out.sample(number(vitals.hints.count));
  out.gauge("ouro_hints_bytes", "Disk space used by hints, by target node.");
  const auto view = instruments.metadata.view();
  for (const cluster::Node& node : view->nodes()) {
    const auto target = vitals.hints.targets.find(node.name);
    const bool known = target != vitals.hints.targets.end();
    if (node.id != instruments.self && (known || view->nodes().size() <= peers_max))
      out.sample(known ? number(target->second.bytes) : 0, {{"target", node.name}});
  }
  out.gauge("ouro_hints_oldest_seconds", "Age of the oldest write in a pending hint.");
  out.sample(vitals.hints.oldest_seconds);
  out.gauge("ouro_transfers", "Incoming arc transfers.");
  out.sample(number(vitals.transfers));
}

static void write_tls(Exposition& out, const Resources::Tls& tls) {
  out.gauge("ouro_tls_certificate_expiry_timestamp_seconds",
            "End of a certificate's validity; of several in use in one file, the earliest.");
  for (const Resources::Certificate& certificate : tls.certificates)
    out.sample(static_cast<double>(certificate.not_after), {{"certificate", certificate.use}});
  out.gauge("ouro_tls_certificate_start_timestamp_seconds",
            "Start of the validity of the same certificate.");
  for (const Resources::Certificate& certificate : tls.certificates)
    out.sample(static_cast<double>(certificate.not_before), {{"certificate", certificate.use}});
  out.gauge("ouro_tls_reload_failing", "1 while the TLS files on disk are invalid and not in use.");
  out.sample(tls.reload_error.empty() ? 0 : 1);
  out.counter("ouro_tls_handshake_failures", "TLS handshakes that failed or were rejected.");
  out.sample(number(tls.http_handshakes_failed), {{"port", "http"}});
  out.sample(number(tls.peer_handshakes_failed), {{"port", "peer"}});
  out.counter("ouro_tls_plain_connections", "Connections without TLS while it is optional.");
  out.sample(number(tls.plain_http_connections), {{"port", "http"}});
  out.sample(number(tls.plain_peer_connections), {{"port", "peer"}});
}

void write_process(Exposition& out, const Vitals& vitals) {
  const Resources& has = vitals.resources;
  out.gauge("ouro_disk_free_bytes", "Available space on the data disk.");
  out.sample(number(has.disk_free));
  out.gauge("ouro_disk_size_bytes", "Size of the data disk, without blocks reserved for root.");
  out.sample(number(has.disk_total));
  out.gauge("ouro_memory_budget_bytes", "Memory budget of the storage engine.");
  out.sample(number(vitals.memory_budget));
  out.gauge("ouro_heap_allocated_bytes", "Heap memory in use; 0 in a build without tcmalloc.");
  out.sample(number(has.heap_allocated));
  out.gauge("ouro_memory_bound_bytes", "Bound on the resident memory of the process.");
  out.sample(number(has.memory_bound));
  out.gauge("ouro_http_body_bytes", "Memory reserved for large request bodies.");
  out.sample(number(has.request_bodies));
  out.gauge("ouro_http_bodies_waiting", "Requests whose body is waiting for memory.");
  out.sample(number(has.request_bodies_waiting));
  out.counter("ouro_http_connections_rejected", "Client connections rejected, by limit reached.");
  out.sample(number(has.rejected_for_connections.total), {{"limit", "connections"}});
  out.sample(number(has.rejected_for_files.total), {{"limit", "open_files"}});
  out.gauge("ouro_reserved_fds", "File descriptors reserved for storage and peers.");
  out.sample(number(has.open_files_reserved));
  out.counter("ouro_log_lines_dropped", "Log lines lost because their reader stalled or exited.");
  out.sample(number(has.log_lines_dropped));
  write_tls(out, has.tls);

  out.counter("process_cpu_seconds", "CPU time used by the process.");
  out.sample(has.cpu_seconds);
  out.gauge("process_resident_memory_bytes", "Resident memory size.");
  out.sample(number(has.resident));
  out.gauge("process_virtual_memory_bytes", "Virtual memory size.");
  out.sample(number(has.addressed));
  out.gauge("process_open_fds", "Open file descriptors.");
  out.sample(number(has.open_files));
  out.gauge("process_max_fds", "Maximum number of open file descriptors.");
  out.sample(number(has.open_files_max));
  out.gauge("process_threads", "Number of threads in the process.");
  out.sample(number(has.threads));
  out.gauge("process_start_time_seconds",
            "Start time of the process, in seconds since the Unix epoch.");
  out.sample(number(has.started) / 1e6);
}

}  // namespace ouro::api
