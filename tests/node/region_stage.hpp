// A simulated cluster with regions for directed tests, and requests that wait for their response.
#pragma once

#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::node {

/// Splits "eu:3,us:2" into names and numbers.
std::vector<std::pair<std::string, unsigned>> region_counts(std::string_view text);
/// Four arcs, and the founders that `nodes` describes: "eu:3,us:3" is machines 1 to 3 and 4 to 6.
SimClusterOptions in_regions(std::string_view nodes);
/// Sets `regions` and `n`. The regions must exist.
void set_layout(cluster::BucketProperties& bucket, const cluster::State& state,
                std::string_view layout);

/// The default seed is OURO_SIM_SEED, or 1. No frame is lost or delayed at random.
class RegionStage {
 public:
  using Values = std::set<std::string>;
  using Configure = std::function<void(cluster::BucketProperties&)>;
  struct Terms {
    std::optional<cluster::Scope> scope{};
    std::optional<std::string> context{};
    std::optional<unsigned> quorum{};     ///< r or w.
    std::optional<unsigned> primaries{};  ///< pr or pw.
  };
  static constexpr Duration timeout = std::chrono::seconds(3);

  /// All nodes serve, and bucket "b" has this layout unless it is empty.
  RegionStage(SimClusterOptions options, std::string_view layout,
              std::optional<std::uint64_t> seed = {});

  // Requests for bucket "b".
  kv::Outcome<kv::Written> put(NodeId at, const std::string& key, const std::string& value,
                               const Terms& terms);
  kv::Outcome<kv::Written> put(NodeId at, const std::string& key, const std::string& value) {
    return put(at, key, value, {});
  }
  kv::Outcome<kv::Written> remove(NodeId at, const std::string& key, const Terms& terms);
  kv::Outcome<kv::Found> get(NodeId at, const std::string& key, const Terms& terms);
  /// The values, or the text of the failure.
  Values read(NodeId at, const std::string& key, const Terms& terms);
  Values read(NodeId at, const std::string& key) { return read(at, key, {}); }
  /// What a replica of the key has itself.
  Values held(NodeId at, const std::string& key) { return read(at, key, {.quorum = 1}); }
  /// Writes the keys `prefix`0, `prefix`1, ... Each value is marker(key).
  void write_keys(NodeId at, const std::string& prefix, int count);
  /// Each of these keys that one of its replicas lacks, as "key on n1; ".
  std::string missing_keys(const std::string& prefix, int count);
  /// A value that occurs in no other data, and survives compression.
  static std::string marker(const std::string& key);

  consistency::RestResponse rest(NodeId at, const std::string& method, const std::string& target,
                                 std::string body = "");
  /// The highest sample on a node whose series begins with `series`; -1 if there is none.
  double metric(NodeId at, std::string_view series);
  template <class T>
  kv::Outcome<T> run(Task<std::optional<kv::Outcome<T>>> request) {
    auto outcome = sim::run(world.scheduler(), sim::outside, std::move(request), 10 * timeout);
    if (outcome && *outcome) return std::move(**outcome);
    return kv::Failure{kv::FailureCode::timeout, "no response"};
  }

  /// The machines of the key's replicas in the order of its list; only those in `region` if given.
  std::vector<NodeId> replicas(const std::string& key, std::string_view region = {});
  /// The regions in which a disk has `text`.
  Values regions_storing(std::string_view text);
  /// The number of hints by the regions of holder and target, such as "eu for eu".
  std::map<std::string, std::uint64_t> hints();
  kv::RepairStatus repair_status(NodeId at);
  NodeId first_in(const std::string& region) const { return *world.machines_in(region).begin(); }
  /// As the serving node with the highest epoch knows it.
  std::shared_ptr<const cluster::State> state();
  /// The regions of the metadata voters, with their numbers.
  std::map<std::string, unsigned> voters();

  /// Must succeed. Returns when every serving node has applied it.
  void carry_out(cluster::CommandBody body);
  /// Of a bucket without keys.
  void create(const std::string& bucket, std::string_view layout, const Configure& configure = {});
  /// Begins the change of a bucket with keys.
  void change_layout(const std::string& bucket, std::string_view layout);
  /// Starts nodes, and waits until they have joined.
  std::vector<NodeId> join(const std::string& region, unsigned nodes, std::uint32_t weight = 1);
  /// Plans and commits what is staged.
  void commit();
  [[nodiscard]] bool change_ends();
  /// Whether all replicas become equal, without hints or arcs to hand over.
  [[nodiscard]] bool converges();

  /// Cuts the region off from all others. The nodes have not noticed yet.
  void cut_now(const std::string& region);
  /// The same, and waits until they have.
  void cut(const std::string& region);
  void heal();
  void lose_power(const std::string& region);
  /// Starts the region's nodes. Returns whether all of them come to serve.
  [[nodiscard]] bool restart(const std::string& region);

  /// From now on counts the frames between regions that contain `text`, as "eu to us".
  void count_crossings(std::string text);
  void pass(Duration time) { world.scheduler().run_for(time); }
  bool soon(const std::function<bool()>& holds) {
    return world.wait(std::chrono::seconds(90), holds);
  }

  std::map<std::string, unsigned> crossings;
  SimCluster world;

 private:
  NodeId newest_node();

  SimTransport transport_{world};
};

}  // namespace ouro::node
