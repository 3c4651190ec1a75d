#include "api/monitoring/overview/node_advice.hpp"

#include "api/monitoring/overview/advice_words.hpp"
#include "api/monitoring/overview/reported_fault.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::string_view_literals;

constexpr double disk_low = 0.15, disk_nearly_full = 0.05;

/// The node stays ready, but some requests or connections fail, or writes are lost.
constexpr std::array critical_faults{"storage_corrupt"sv, "certificate_expired"sv,
                                     "peer_key_rejected"sv, "shard_diverged"sv};
/// Each node names an example from the shards that it has, so the texts of one fault differ.
constexpr std::array faults_with_examples{
    "shard_degraded"sv,      "shard_forgot"sv,      "shard_incomplete"sv,
    "shard_value_corrupt"sv, "shard_large"sv,       "shard_doubling_lost"sv,
    "shard_rows_lost"sv,     "shard_unavailable"sv, "shard_doubling_stalled"sv,
    "shard_split_stalled"sv, "shard_clock_ahead"sv, "history_short"sv};
/// Only a metadata leader can end them.
constexpr std::array faults_without_leader{"admin_token_not_enrolled"sv, "metadata_lost"sv,
                                           "not_registered"sv};
/// Faults for which nodes reject the connections of another.
constexpr std::array faults_that_reject{"peer_key_rejected"sv, "peer_ca_untrusted"sv};
/// What the other nodes see of a node whose key they reject.
constexpr std::array faults_of_rejected_key{"node_rejects_requests"sv, "peer_handshakes_failing"sv};

template <class Codes>
bool is_among(const Codes& codes, std::string_view code) {
  return std::ranges::find(codes, code) != codes.end();
}

Severity severity_of(const NodeFault& fault) {
  if (fault.transient || fault.advisory) return Severity::info;
  return fault.blocks_serving || is_among(critical_faults, fault.code) ? Severity::critical
                                                                       : Severity::warning;
}

class SharedFaults {
 public:
  explicit SharedFaults(const Situation& situation) : situation_(situation) {}

  void add(const NodeSituation& node, Severity severity, const NodeFault& fault) {
    const std::string text = is_among(faults_with_examples, fault.code) ? "" : fault.text;
    const auto [place, is_new] =
        places_.try_emplace({severity, fault.code, fault.about, text}, groups_.size());
    if (is_new) groups_.push_back({severity, fault, {}, true});
    Group& group = groups_[place->second];
    group.nodes.push_back(node.name);
    group.same_text = group.same_text && fault.text == group.first.text;
  }

  std::vector<Advice> advice() const {
    std::vector<Advice> all;
    all.reserve(groups_.size());
    for (const Group& group : groups_)
      all.push_back({group.severity, group.first.code, sentence(group), group.first.fix,
                     cause_of(group.first)});
    return all;
  }

 private:
  struct Group {
    Severity severity;
    NodeFault first;
    std::vector<std::string> nodes;
    bool same_text;
  };

  static std::string sentence(const Group& group) {
    const std::string& text = group.first.text;
    if (text.starts_with(about_another_node))
      return text.substr(about_another_node.size()) +
             (group.same_text ? "" : ", and in shards that other nodes lead");
    if (group.same_text) return each_of(group.nodes) + " " + text;
    return fmt::format("{} {}; likewise {}", group.nodes.front(), text,
                       name_list({group.nodes.begin() + 1, group.nodes.end()}));
  }

  std::string cause_of(const NodeFault& fault) const {
    if (!situation_.has_leader && is_among(faults_without_leader, fault.code)) return "no_leader";
    if (is_among(faults_of_rejected_key, fault.code))
      for (const Group& group : groups_)
        if (is_among(faults_that_reject, group.first.code)) return group.first.code;
    if (fault.code == "shard_unavailable" && !situation_.regions.unavailable_buckets.empty())
      return "region_unreachable";
    if (fault.code == "shard_unavailable" && !situation_.shard_outages.empty())
      return "shard_no_majority";
    if (fault.code != "shard_degraded") return {};
    for (const NodeSituation& node : situation_.nodes)
      if (node.silent_for && !node.lost && fault.about == node.name)
        return node.cut_off                      ? "region_unreachable"
               : *node.silent_for >= silent_long ? "node_silent"
                                                 : "node_down";
    return {};
  }

  const Situation& situation_;
  std::vector<Group> groups_;
  std::map<std::tuple<Severity, std::string, std::string, std::string>, std::size_t> places_;
};

void add_storage_faults(const NodeSituation& node, SharedFaults& shared) {
  if (!node.storage_problem.empty())
    shared.add(node, Severity::critical,
               {"storage_failed", "rejects writes: " + node.storage_problem,
                node.storage_remedy.empty()
                    ? shell_command(
                          with_operands({"ouro", "node", "logs"}, {node.name}, {"--level", "warn"}))
                    : node.storage_remedy});
  if (node.disk_free >= disk_low) return;
  shared.add(node, node.disk_free < disk_nearly_full ? Severity::critical : Severity::warning,
             {"disk_low",
              fmt::format(
                  "has {:.0f} % of its disk free: free disk space, add a node, or lower its weight",
                  node.disk_free * 100),
              shell_command(with_operands({"ouro", "cluster", "weight"}, {node.name, "WEIGHT"}))});
}

void add_limit_faults(const NodeSituation& node, SharedFaults& shared) {
  const NodeSituation::Limits& has = node.limits;
  const std::uint64_t usable = has.open_files_max - has.open_files_reserved;
  if (has.rejects_for_files || has.open_files > usable - usable / 10)
    shared.add(node, Severity::warning,
               {"open_files_low",
                fmt::format("{} client connections: its limit is {} open files, of which {} are "
                            "reserved for storage and peers. Close idle clients or raise the limit "
                            "(LimitNOFILE= in a systemd unit)",
                            has.rejects_for_files ? "has rejected" : "will soon reject",
                            has.open_files_max, has.open_files_reserved),
                shell_command({"prlimit", fmt::format("--nofile={}", 4 * has.open_files_max),
                               "--pid", "PID"})});
  if (has.rejects_for_connections)
    shared.add(node, Severity::warning,
               {"connection_limit",
                "has rejected client connections because an event loop is at its connection "
                "limit: close idle clients, or restart it with more loops",
                "ouro serve --loops N"});
}

// Open connections are not verified again, so nothing fails until one is reopened.
void add_trust_fault(const NodeSituation& node, const Situation& situation, SharedFaults& shared) {
  if (node.lost || node.signers.empty()) return;
  std::vector<std::string> rejecting;
  for (const NodeSituation& other : situation.nodes)
    if (!other.lost && !other.trusted.empty() &&
        std::ranges::find_first_of(node.signers, other.trusted) == node.signers.end())
      rejecting.push_back(other.name);
  if (rejecting.empty()) return;
  const std::string others = name_list(rejecting);
  shared.add(node, Severity::critical,
             {"peer_ca_untrusted",
              fmt::format("has a certificate whose CA is not trusted by {0}, so new connections "
                          "between them fail: append that CA to the peer_ca_file of {0}, and "
                          "restart no node until then",
                          others),
              "cat CA_CERTIFICATE >> PEER_CA_FILE"});
}

}  // namespace

std::vector<Advice> node_advice(const Situation& situation) {
  SharedFaults shared(situation);
  for (const NodeSituation& node : situation.nodes) {
    add_storage_faults(node, shared);
    for (const NodeFault& fault : node.faults) {
      const bool is_starting = fault.transient && fault.blocks_serving;
      if (!is_starting) shared.add(node, severity_of(fault), fault);
    }
    add_limit_faults(node, shared);
    add_trust_fault(node, situation, shared);
    if (node.slow && !node.silent_for && !node.lost)
      shared.add(node, Severity::info, {"node_slow", "responds slowly", "ouro cluster status"});
  }
  return shared.advice();
}

}  // namespace ouro::api
