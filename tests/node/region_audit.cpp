#include "tests/node/region_audit.hpp"

#include "base/check.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "sim/run.hpp"
#include "tests/node/request_scope.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr const char* pinned_value = "QZJXKWVYPINNEDFGHB";
constexpr const char* pinned_stays = "a value is on no disk outside its bucket's regions";
constexpr const char* hint_in_region = "a hint is in the region of its target";
constexpr const char* key_on_replica = "a key is on the disks of its replicas only";
constexpr const char* region_watch_delivers = "a watch delivers the writes of every region";

std::string machine_text(NodeId machine) {
  return "machine " + std::to_string(to_integer(machine));
}

}  // namespace

void RegionAudit::start(std::string pinned_region, Duration time) {
  pinned_region_ = std::move(pinned_region);
  end_ = cluster_.clock().now() + time;
  for (const NodeId machine : cluster_.nodes()) followers_.try_emplace(cluster_.region_of(machine));
  tasks_ = 2 + static_cast<unsigned>(followers_.size());
  sim::spawn(cluster_.scheduler(), sim::outside, write_regularly());
  sim::spawn(cluster_.scheduler(), sim::outside, inspect_regularly());
  for (const auto& each : followers_)
    sim::spawn(cluster_.scheduler(), sim::outside, follow(each.first));
}

std::vector<std::string> RegionAudit::checks() {
  return {pinned_stays, hint_in_region, key_on_replica, region_watch_delivers};
}

std::optional<NodeId> RegionAudit::some_node(const std::string& region) {
  std::vector<NodeId> nodes = cluster_.serving();
  std::erase_if(nodes,
                [&](NodeId at) { return !region.empty() && cluster_.region_of(at) != region; });
  if (nodes.empty()) return std::nullopt;
  return nodes[random_.below(nodes.size())];
}

Task<void> RegionAudit::pause(std::uint64_t milliseconds_max) {
  return sleep_until(cluster_.clock(),
                     cluster_.clock().now() + 1ms * (1 + random_.below(milliseconds_max)));
}

Task<void> RegionAudit::write_regularly() {
  for (unsigned count = 0; cluster_.clock().now() < end_; ++count) {
    const char* const bucket = count % 2 == 0 ? pinned_bucket : watched_bucket;
    co_await write(bucket, "k" + std::to_string(count));
    co_await pause(600);
  }
  --tasks_;
}

Task<void> RegionAudit::write(std::string bucket, std::string key) {
  const std::optional<NodeId> at = some_node("");
  if (!at) co_return;
  const bool watched = bucket == watched_bucket;
  kv::Put put{
      {bucket, key}, SharedBytes(std::string(watched ? "v" : pinned_value)), "", {}, {}, {}};
  put.terms.scope = draw_scope(cluster_, *at, random_).scope;
  const Instant began = cluster_.clock().now();
  const auto written = co_await cluster_.put(*at, std::move(put), 2s);
  if (watched && written && *written) acknowledged_[key] = began;
}

Task<void> RegionAudit::inspect_regularly() {
  while (cluster_.clock().now() < end_) {
    co_await pause(4000);
    inspect_files();
    const std::vector<NodeId> nodes = cluster_.serving();
    for (const NodeId at : nodes) co_await inspect_hints(at);
  }
  --tasks_;
}

void RegionAudit::inspect_files() {
  for (const NodeId machine : cluster_.nodes()) {
    if (!cluster_.has_on_disk(machine, pinned_value)) continue;
    log_.count(pinned_stays);
    if (cluster_.region_of(machine) != pinned_region_)
      log_.report(pinned_stays, machine_text(machine) + " is not in " + pinned_region_);
  }
}

Task<void> RegionAudit::inspect_hints(NodeId at) {
  if (!cluster_.running(at) || !cluster_.ready(at)) co_return;
  const std::shared_ptr<const cluster::View> view = cluster_.node(at).metadata().view();
  const NodeId holder = cluster_.id_of(at);
  const std::optional<kv::HintReport> report = co_await cluster_.hints(at);
  if (!report || view->node(holder) == nullptr) co_return;
  for (const kv::HintTarget& kept : report->targets) {
    if (kept.hints == 0 || view->node(kept.target) == nullptr) continue;
    log_.count(hint_in_region);
    if (!view->same_region(holder, kept.target))
      log_.report(hint_in_region,
                  machine_text(at) + " has one for " + view->node(kept.target)->name);
  }
}

Task<void> RegionAudit::follow(std::string region) {
  while (cluster_.clock().now() < end_) {
    co_await poll(region);
    co_await pause(1000);
  }
  --tasks_;
}

Task<void> RegionAudit::poll(std::string region) {
  const std::optional<NodeId> at = some_node(region);
  if (!at) co_return;
  Follower& follower = followers_.at(region);
  kv::Watch request{watched_bucket, "", follower.cursor, {}};
  const std::optional<SimCluster::Heard> heard =
      co_await cluster_.watch(*at, std::move(request), 3s);
  if (!heard) co_return;
  for (const kv::ChangeEvent& event : heard->events) follower.keys.insert(event.key);
  if (heard->resync || follower.cursor == "now") follower.complete_since = cluster_.clock().now();
  follower.cursor = heard->cursor.empty() ? "now" : heard->cursor;
}

std::string RegionAudit::undelivered(const Follower& follower) const {
  std::string keys;
  for (const auto& [key, began] : acknowledged_)
    if (began > follower.complete_since && !follower.keys.contains(key)) keys += " " + key;
  return keys;
}

void RegionAudit::verify_watches() {
  inspect_files();
  for (const auto& [region, follower] : followers_) {
    if (!some_node(region)) continue;  // it was removed
    for (int polls = 0; polls < 5 && !undelivered(follower).empty(); ++polls)
      check(sim::run(cluster_.scheduler(), sim::outside, poll(region), 1min));
    if (!follower.keys.empty()) log_.count(region_watch_delivers);
    if (const std::string keys = undelivered(follower); !keys.empty())
      log_.report(region_watch_delivers,
                  std::string("in ").append(region).append(":").append(keys));
  }
}

void RegionAudit::verify_disks() {
  const std::vector<NodeId> machines = cluster_.serving();
  for (const NodeId machine : machines) {
    const std::shared_ptr<const cluster::View> view = cluster_.node(machine).metadata().view();
    const NodeId node = cluster_.id_of(machine);
    cluster_.kill(machine);
    cluster_.offline_data(machine, [&](engine::Db& data, const std::string&) {
      const auto row = data.scan(kv::data_table, {});
      for (row->seek_to_first(); row->valid(); row->next()) {
        const Result<kv::DataKey> key = kv::parse_data_key(row->key());
        check(key.has_value());
        if (key->bucket.starts_with(".ouro-") || view->is_past(key->bucket, key->generation))
          continue;
        log_.count(key_on_replica);
        const unsigned family = view->bucket(key->bucket, key->generation).family();
        if (!view->replicas(view->arc_of(key->token), family).contains(node))
          log_.report(key_on_replica, machine_text(machine) + " has " + std::string(key->bucket) +
                                          "/" + std::string(key->key));
      }
      check(row->status().has_value());
    });
  }
}

}  // namespace ouro::node
