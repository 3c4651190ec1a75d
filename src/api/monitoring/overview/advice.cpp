#include "api/monitoring/overview/advice.hpp"

#include "api/monitoring/overview/reported_fault.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <span>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration silent_long = 10min;
constexpr Duration hint_old = 1h;
/// Allows for weekly backups. The alert OuroBackupOld has the same threshold.
constexpr Duration backup_old = std::chrono::days(8);
constexpr Duration clock_off = 500ms;
constexpr double disk_low = 0.15, disk_nearly_full = 0.05;
constexpr double load_high = 1.25, load_low = 0.75;
constexpr std::size_t broken_links_listed = 10;

/// "4 s", "12 min", "3 h", "2 days"
std::string words(Duration time) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
  if (seconds < 120) return fmt::format("{} s", seconds);
  if (seconds < 7200) return fmt::format("{} min", seconds / 60);
  if (seconds < 48 * 3600) return fmt::format("{} h", seconds / 3600);
  return fmt::format("{} days", seconds / 86400);
}

/// What most clocks say, as this node's is ahead of it or behind: it may be the one that is off.
Duration usual_clock(const std::vector<NodeSituation>& nodes) {
  std::vector<Duration> clocks;
  for (const NodeSituation& node : nodes)
    if (node.clock_ahead) clocks.push_back(*node.clock_ahead);
  if (clocks.empty()) return {};
  const auto middle = clocks.begin() + static_cast<std::ptrdiff_t>((clocks.size() - 1) / 2);
  std::ranges::nth_element(clocks, middle);
  return *middle;
}

class Rules {
 public:
  explicit Rules(const Situation& situation)
      : now_(situation), usual_clock_(usual_clock(situation.nodes)) {}

  std::vector<Advice> apply() && {
    arcs();
    metadata();
    buckets();
    change();
    links();
    for (const NodeSituation& node : now_.nodes) {
      presence(node);
      storage(node);
      faults(node);
      clock(node);
      load(node);
      limits(node);
    }
    hints();
    backup();
    versions();
    topology();
    std::ranges::stable_sort(found_, std::ranges::greater{}, &Advice::severity);
    return std::move(found_);
  }

 private:
  void say(Severity severity, std::string code, std::string text, std::string fix) {
    found_.push_back({severity, std::move(code), std::move(text), std::move(fix)});
  }

  void arcs() {
    if (now_.arcs.unavailable == 0) return;
    say(Severity::critical, "arcs_unavailable",
        fmt::format("{} of {} arcs have lost a majority of their replicas: quorum reads and writes "
                    "of their keys fail",
                    now_.arcs.unavailable, now_.arcs.total),
        "ouro cluster status");
  }

  void metadata() {
    if (now_.has_leader) return;
    say(Severity::warning, "no_leader",
        "the metadata group has no leader, so members and buckets cannot change: start a majority "
        "of the voters or, if they are lost for good, run ouro cluster recover",
        "ouro cluster status");
  }

  void buckets() {
    for (const cluster::UnmetQuorum& quorum : now_.oversized_quorums.listed)
      say(Severity::critical, "bucket_quorum_too_large",
          fmt::format(
              "{}, but the replica count is {}, so its {} are rejected: lower it or add nodes",
              describe(quorum), quorum.available, requests_of(quorum)),
          lowering_command(quorum));
    for (const cluster::UnmetQuorum& quorum : now_.unreachable_quorums.listed)
      say(Severity::critical, "bucket_quorum_unavailable",
          fmt::format("{}, but for some keys the number of available replicas is {}, so their {} "
                      "fail: start the "
                      "nodes that are down",
                      describe(quorum), quorum.available, requests_of(quorum)),
          "ouro cluster status");
    const std::size_t unlisted =
        now_.oversized_quorums.count - now_.oversized_quorums.listed.size() +
        now_.unreachable_quorums.count - now_.unreachable_quorums.listed.size();
    if (unlisted > 0)
      say(Severity::critical, "bucket_quorums_unlisted",
          fmt::format("further bucket quorums that cannot be met: {}", unlisted),
          "ouro bucket list");
  }

  static std::string_view requests_of(const cluster::UnmetQuorum& quorum) {
    return quorum.property.ends_with('r') ? "reads" : "writes";
  }

  void change() {
    if (now_.change_stuck)
      say(Severity::critical, "change_stuck",
          "the topology change cannot finish: all new replicas of some arcs were declared lost",
          "ouro cluster abort");
    for (const std::string& node : now_.change_waits_for)
      say(Severity::warning, "change_waits",
          fmt::format("the topology change waits for {}, which is down: start it, declare it lost, "
                      "or abort the change",
                      node),
          "ouro cluster status");
  }

  void links() {
    const std::size_t listed = std::min(now_.broken_links.size(), broken_links_listed);
    for (const BrokenLink& link : std::span(now_.broken_links).first(listed))
      say(Severity::warning, "link_broken",
          fmt::format("the link between {} and {} is broken, so {} relays their requests: check "
                      "the firewall, routes and certificates for the peer port, in both directions",
                      link.first, link.second, link.via),
          "ouro cluster status");
    if (now_.broken_links.size() > listed)
      say(Severity::warning, "links_unlisted",
          fmt::format("further broken links: {}", now_.broken_links.size() - listed),
          "ouro api GET /v1/overview");
  }

  void faults(const NodeSituation& node) {
    for (const NodeFault& fault : node.faults) {
      if (fault.transient && fault.blocks_serving) continue;  // the first seconds of a start
      // A node with a corrupt file stays ready, but some of its reads fail.
      const bool critical = fault.blocks_serving || fault.code == "storage_corrupt" ||
                            fault.code == "certificate_expired";
      const Severity lasting = critical ? Severity::critical : Severity::warning;
      const std::string text = fault.text.starts_with(about_another_node)
                                   ? fault.text.substr(about_another_node.size())
                                   : node.name + " " + fault.text;
      say(fault.transient ? Severity::info : lasting, fault.code, text, fault.fix);
    }
  }

  void presence(const NodeSituation& node) {
    if (node.lost) {
      if (now_.changing) return;
      say(Severity::warning, "node_lost",
          fmt::format("{} was declared lost and is still a member: remove or replace it",
                      node.name),
          node.status == "staged" ? fmt::format("ouro cluster unstage {}", node.name)
                                  : fmt::format("ouro cluster leave {}", node.name));
    } else if (node.silent_for && *node.silent_for >= silent_long) {
      say(Severity::warning, "node_silent",
          fmt::format("{} has been down for {}: restart it, or replace it with another node",
                      node.name, words(*node.silent_for)),
          fmt::format("ouro cluster replace {} --with NEW_NODE", node.name));
    } else if (node.silent_for) {
      say(Severity::warning, "node_down",
          fmt::format("{} has been unreachable for {}: other nodes store its writes as hints",
                      node.name, words(*node.silent_for)),
          "ouro cluster status");
    } else if (node.slow) {
      say(Severity::info, "node_slow", fmt::format("{} responds slowly", node.name),
          "ouro cluster status");
    }
  }

  void storage(const NodeSituation& node) {
    if (!node.storage_problem.empty())
      say(Severity::critical, "storage_failed",
          fmt::format("{} rejects writes: {}", node.name, node.storage_problem),
          node.storage_remedy.empty() ? fmt::format("ouro node logs {} --level warn", node.name)
                                      : node.storage_remedy);
    if (node.disk_free >= disk_low) return;
    const bool urgent = node.disk_free < disk_nearly_full;
    say(urgent ? Severity::critical : Severity::warning, "disk_low",
        fmt::format(
            "{} has {:.0f} % of its disk free: free disk space, add a node, or lower its weight",
            node.name, node.disk_free * 100),
        fmt::format("ouro cluster weight {} WEIGHT", node.name));
  }

  void clock(const NodeSituation& node) {
    if (!node.clock_ahead) return;
    const Duration ahead = *node.clock_ahead - usual_clock_;
    const Duration off = std::chrono::abs(ahead);
    if (off < clock_off) return;
    say(Severity::warning, "clock_skew",
        fmt::format(
            "the clock of {} is {:.1f} s {}: expiry and dates need a majority of correct clocks",
            node.name, std::chrono::duration<double>(off).count(),
            ahead > 0ns ? "ahead" : "behind"),
        "timedatectl set-ntp true");
  }

  void limits(const NodeSituation& node) {
    const NodeSituation::Limits& has = node.limits;
    const std::uint64_t usable = has.open_files_max - has.open_files_reserved;
    if (has.rejects_for_files || has.open_files > usable - usable / 10)
      say(Severity::warning, "open_files_low",
          fmt::format("{} {} client connections: it has {} of {} open files, and {} are reserved "
                      "for storage and peers. Close idle clients or raise the limit "
                      "(LimitNOFILE= in a systemd unit)",
                      node.name, has.rejects_for_files ? "has rejected" : "will soon reject",
                      has.open_files, has.open_files_max, has.open_files_reserved),
          fmt::format("prlimit --nofile={} --pid PID", 4 * has.open_files_max));
    if (has.rejects_for_connections)
      say(Severity::warning, "connection_limit",
          fmt::format("{} has rejected client connections because an event loop is at its "
                      "connection limit: close idle clients, or restart it with more loops",
                      node.name),
          "ouro serve --loops N");
  }

  // While a change runs the shares are on their way to where they should be.
  void load(const NodeSituation& node) {
    if (now_.changing || now_.staged > 0 || node.status != "active") return;
    if (node.load >= load_low && node.load <= load_high) return;
    say(Severity::info, "unbalanced",
        fmt::format("{} has {:.0f} % of the arcs expected for its weight", node.name,
                    node.load * 100),
        "ouro cluster plan");
  }

  void hints() {
    if (now_.dropped_hints > 0)
      say(Severity::warning, "hints_dropped",
          fmt::format("hints dropped because the hint store was full: {}; anti-entropy will repair "
                      "the affected keys",
                      now_.dropped_hints),
          "ouro repair run");
    if (now_.hints == 0) return;
    if (now_.hints_paused)
      say(Severity::warning, "hints_paused",
          fmt::format("hint delivery is paused; pending hints: {}", now_.hints),
          "ouro hints resume");
    else if (now_.oldest_hint >= hint_old)
      say(Severity::warning, "hints_old",
          fmt::format("the oldest hint has been pending for {}", words(now_.oldest_hint)),
          "ouro hints list");
  }

  // Only information, because the cluster is not degraded: scripts wait for the status "healthy".
  void backup() {
    if (!now_.last_backup || now_.last_backup->age <= backup_old) return;
    say(Severity::info, "backup_old",
        fmt::format(
            "the last backup, to {}, finished {} ago: take a new one and check its schedule, "
            "or clear the record with ouro api DELETE /v1/backup/last",
            now_.last_backup->destination, words(now_.last_backup->age)),
        "ouro backup create DEST");
  }

  void versions() {
    std::map<std::string, std::vector<std::string>> nodes_of;
    for (const NodeSituation& node : now_.nodes)
      if (!node.version.empty()) nodes_of[node.version].push_back(node.name);
    if (nodes_of.size() < 2) return;
    std::string list;
    for (const auto& [version, nodes] : nodes_of) {
      list += fmt::format("{}{} on {}", list.empty() ? "" : ", ", version, nodes.front());
      if (nodes.size() > 1) list += fmt::format(" and {} more", nodes.size() - 1);
    }
    say(Severity::info, "versions_differ",
        fmt::format("the nodes run different versions ({}): finish the upgrade", list),
        "ouro cluster status");
  }

  void topology() {
    if (now_.staged > 0 && !now_.changing)
      say(Severity::info, "plan_waits",
          fmt::format("{} staged change{} pending: review the plan and commit it", now_.staged,
                      now_.staged == 1 ? " is" : "s are"),
          "ouro cluster plan");
    const auto members = static_cast<std::size_t>(
        std::ranges::count(now_.nodes, std::string("active"), &NodeSituation::status));
    if (members < now_.replicas)
      say(Severity::info, "few_nodes",
          fmt::format(
              "there are fewer nodes ({}) than replicas ({}): add a node to improve durability",
              members, now_.replicas),
          "ouro serve --join HOST:PORT");
  }

  const Situation& now_;
  const Duration usual_clock_;
  std::vector<Advice> found_;
};

}  // namespace

std::string_view name(Severity severity) {
  switch (severity) {
    case Severity::info:
      return "info";
    case Severity::warning:
      return "warning";
    case Severity::critical:
      break;
  }
  return "critical";
}

std::vector<Advice> advise(const Situation& situation) { return Rules(situation).apply(); }

Verdict judge(const Situation& situation, const std::vector<Advice>& advice) {
  const ArcHealth& arcs = situation.arcs;
  const bool urgent = !advice.empty() && advice.front().severity > Severity::info;
  if (urgent && advice.front().severity == Severity::critical)
    return {"critical", advice.front().text + "."};
  if (arcs.quorum > 0)
    return {"degraded",
            fmt::format("{} of {} arcs are missing a replica; reads and writes continue.",
                        arcs.quorum, arcs.total)};
  if (urgent) return {"degraded", advice.front().text + "."};
  return {"healthy", fmt::format("All {} arcs are fully replicated.", arcs.total)};
}

}  // namespace ouro::api
