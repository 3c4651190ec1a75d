#include "tests/node/dead_member.hpp"

#include "kv/model/placed.hpp"
#include "kv/storage/tables.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/node/typed_buckets.hpp"

#include <set>

namespace ouro::node {

using namespace std::chrono_literals;

DeadMember::DeadMember(SimCluster& cluster, std::uint64_t seed)
    : cluster_(cluster),
      random_(seed),
      dead_(cluster.nodes()[random_.below(cluster.nodes().size())]) {
  REQUIRE(cluster_.wait(1min, [&] { return cluster_.serving() == cluster_.nodes(); }));
  cluster_.kill(dead_);
}

void DeadMember::expect(bool holds, const std::string& what) {
  if (!holds) wrong_.push_back("while n" + std::to_string(to_integer(dead_)) + " is dead, " + what);
}

void DeadMember::wait_for_others() {
  REQUIRE(cluster_.wait(1min,
                        [&] { return cluster_.serving().size() + 1 == cluster_.nodes().size(); }));
  cluster_.scheduler().run_for(20s);
}

NodeId DeadMember::survivor() {
  const std::vector<NodeId> serving = cluster_.serving();
  return serving[random_.below(serving.size())];
}

void DeadMember::check_progress() {
  constexpr std::size_t keys = 32;
  wait_for_others();
  for (std::size_t i = 0; i < keys; ++i) {
    const auto written =
        run(cluster_.put(survivor(), {"progress", std::to_string(i)}, "v", {}, 5s));
    expect(written && *written, "a write fails");
  }
  kv::List list;
  list.bucket = "progress";
  const auto page = run(cluster_.list(survivor(), list, 10s));
  expect(page && *page && (*page)->missed.empty() && (*page)->items.size() == keys,
         "a scan is incomplete");
  const NodeId at = survivor();
  const auto synced = run(cluster_.sync_hints(at, survivor(), 30s, kv::SyncMode::quorum));
  expect(synced && *synced,
         "a quorum sync fails: " + (synced && !*synced ? synced->error().message : ""));
  cluster_.start(dead_);
  cluster_.scheduler().run_for(5s);
}

std::map<std::string, bool> DeadMember::add_and_delete_counters() {
  const auto view = cluster_.node(survivor()).metadata().view();
  std::map<std::string, bool> keys;
  for (int i = 0; i < 48; ++i) {
    const kv::KeyName name{typed_bucket(cluster::BucketType::counter), "freed" + std::to_string(i)};
    kv::Put add{name, SharedBytes(std::string("1")), "", {}, {}, {}};
    add.update = kv::Update::add;
    const auto added = run(cluster_.put(survivor(), std::move(add), 5s));
    const auto removed = run(cluster_.remove(survivor(), name, {}, 5s));
    expect(added && *added && removed && *removed, "a counter cannot be written");
    const kv::Placed placed = kv::place(view, name);
    keys[placed.data_key] = view->is_holder(dead_, placed.arc.arc, placed.arc.n);
  }
  return keys;
}

std::vector<std::string> DeadMember::finish() {
  for (const NodeId node : cluster_.nodes())
    if (node != dead_) cluster_.start(node);
  wait_for_others();
  REQUIRE(create_typed_buckets(cluster_));
  const std::map<std::string, bool> keys = add_and_delete_counters();
  for (const NodeId node : cluster_.nodes()) cluster_.machine(node).wall().jump(6h);
  cluster_.scheduler().run_for(140s);  // until the new time counts as steady
  // A bucket with a former generation starts the barrier at once, instead of within ten minutes.
  cluster::SetBucket set{"late", cluster_.state(survivor())->defaults,
                         cluster::BucketContent::unseen};
  set.properties.placement = "/";
  expect(cluster_.carry_out(survivor(), set, 10s).has_value(), "no bucket can be created");
  cluster_.scheduler().run_for(20s);
  DiskProbe{cluster_, survivor()}.ask("/v1/compact", HttpMethod::post);
  cluster_.scheduler().run_for(10s);
  std::set<std::string> stored;
  for (const NodeId node : cluster_.serving()) {
    cluster_.kill(node);
    cluster_.offline_data(node, [&](engine::Db& data, const std::string& /*directory*/) {
      for (const auto& entry : keys)
        if (const auto row = data.get(kv::data_table, entry.first); !row || *row)
          stored.insert(entry.first);
    });
  }
  expect(stored.size() < keys.size(), "no space is freed");
  for (const auto& [key, is_held] : keys)
    expect(stored.contains(key) == is_held,
           is_held ? "one of its arcs drops a record" : "an unrelated arc keeps a record");
  return wrong_;
}

}  // namespace ouro::node
