// The autopilot with timers of seconds, under all faults of the nemesis. Nodes also join, retire,
// vanish and are replaced. No disk is destroyed, so waiting would keep every acknowledged write:
// in the end all members return, and all writes must be there.
#include "tests/node/autopilot_stage.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <stdexcept>

namespace ouro::node::autopilot_sim_test {
namespace {

using namespace std::chrono_literals;
using cluster::AutoAction;

constexpr int rounds = 2;
constexpr Duration round_time = 14s;

SimClusterOptions shape_of(std::uint64_t seed, Random& random) {
  SimClusterOptions options;
  options.nodes = static_cast<unsigned>(random.one_in(20) ? 9 : 3 + random.below(3));
  if (seed % 10 == 0) {
    options.regions = {"eu", "eu", "eu", "eu", "us", "us", "us"};
    options.nodes = 7;
  }
  options.loops = random.one_in(4) ? 2 : 1;
  options.random_encryption = random.one_in(4);
  vary_chunks(options, seed);
  if (seed % 3 == 1) close_boots_early(options);
  return options;
}

class Run {
 public:
  explicit Run(std::uint64_t seed)
      : random_(seed),
        stage_(seed, shape_of(seed, random_), static_cast<std::uint32_t>(1 + seed / 5 % 3)) {}

  void play() {
    for (int round = 0; round < rounds; ++round) {
      stage_.start_clients(round_time, random_.one_in(3) ? "w=1" : "");
      storm();
    }
    await_rest();
    // A retirement may need the removed nodes back.
    for (const auto& [node, out] : stage_.state().autopilot.out)
      grows_ =
          grows_ || (out.reason == cluster::OutReason::retired && !is_out(stage_.state(), node));
    bring_back();
    await_healing();
    stage_.verify();
  }

  AutopilotStage& stage() { return stage_; }
  std::vector<std::string>& story() { return story_; }

 private:
  void bring_back() {
    for (const auto& [at, member] : gone_)
      if (!cluster_.running(at) && (grows_ || !stage_.state().removed.contains(member)))
        cluster_.start(at);
  }

  void storm() {
    std::vector<NodeId> running = cluster_.nodes();
    std::erase_if(running, [this](NodeId at) { return !cluster_.running(at); });
    sim::NemesisOptions trouble;
    trouble.max_down = 2;
    trouble.trouble_most = 12s;
    sim::Nemesis nemesis(cluster_.scheduler(), cluster_.network(), cluster_, running,
                         random_.next(), trouble);
    const Instant end = cluster_.clock().now() + round_time;
    for (int i = 0; i < 2; ++i) {
      stage_.pass(1s * static_cast<int>(random_.below(4)));
      surprise(nemesis);
    }
    stage_.pass(end - cluster_.clock().now());
    nemesis.heal();
    story_.insert(story_.end(), nemesis.log().begin(), nemesis.log().end());
  }

  void surprise(sim::Nemesis& nemesis) {
    const std::vector<NodeId> serving = cluster_.serving();
    if (serving.size() < 3) return;
    const NodeId at = serving[random_.below(serving.size())];
    const std::uint64_t kind = random_.below(8);
    story_.push_back("surprise " + std::to_string(kind) + " for machine " +
                     std::to_string(to_integer(at)));
    // A command may fail in the storm, or be refused.
    if (kind == 0 && grows_) cluster_.add(cluster_.region_of(at));
    if (kind == 1) static_cast<void>(stage_.command(cluster::RetireMembers{{cluster_.id_of(at)}}));
    if (kind == 2) static_cast<void>(stage_.command(cluster::SuspendMark()));
    if (kind == 3) bring_back();
    if (kind < 4) return;
    // It takes writes that no other node gets, and vanishes. It may keep running behind the cut.
    nemesis.spare(at);
    gone_[at] = cluster_.id_of(at);
    if (kind >= 6) stage_.add_successor(at);
    stage_.isolate({at});
    stage_.write(at, 8, "w=1");
    if ((!grows_ && kind < 6) || random_.below(3) > 0)
      cluster_.power_loss(at, sim::random_crash_policy(random_));
  }

  bool runs(NodeId member) {
    return std::ranges::any_of(cluster_.serving(),
                               [&](NodeId at) { return cluster_.id_of(at) == member; });
  }

  /// Each dead member is removed, or a refusal explains why not. Without a majority nothing
  /// happens.
  void await_rest() {
    const Instant election = cluster_.clock().now() + 10s;
    stage_.await("the dead members are removed or refused", [&] {
      const std::optional<cluster::AutopilotReport> report = stage_.report();
      if (!report) return cluster_.clock().now() >= election;
      return (!report->refusals.empty() && cluster_.clock().now() >= election) ||
             std::ranges::all_of(stage_.state().members,
                                 [this](const auto& entry) { return runs(entry.first); });
    });
  }

  /// All members run. Those that are retired or replaced are stopped once they have drained.
  void await_healing() {
    stage_.await("the cluster heals", [this] {
      const cluster::State& state = stage_.state();
      bool healed = !state.change && state.staged.empty() && state.autopilot.out.empty();
      for (const NodeId at : cluster_.nodes()) {
        if (!cluster_.running(at)) continue;
        const auto named = member_named(state, stage_.name_of(at));
        const bool name_taken = named && runs(*named);
        if (cluster_.failure(at)) {
          healed = false;
        } else if (!cluster_.ready(at)) {
          healed = healed && name_taken;
        } else if (const NodeId id = cluster_.id_of(at); is_drained(state, id)) {
          if (name_taken && state.autopilot.out.at(id).reason != cluster::OutReason::down)
            cluster_.kill(at);
        } else {
          healed = healed && state.members.contains(id);
        }
      }
      if (!healed) unhealed_at_ = cluster_.clock().now();
      return cluster_.clock().now() - unhealed_at_ >= 1s;
    });
    // These wait for a name that is in use.
    for (const NodeId at : cluster_.nodes())
      if (cluster_.running(at) && !cluster_.ready(at)) cluster_.kill(at);
  }

  SeededRandom random_;
  AutopilotStage stage_;
  SimCluster& cluster_ = stage_.cluster();
  // A node that joins doubles the arcs, which triples the cost of a run.
  bool grows_ = random_.one_in(5);
  std::map<NodeId, NodeId> gone_;  // machine, member
  Instant unhealed_at_{};
  std::vector<std::string> story_;
};

TEST_CASE("the autopilot loses no acknowledged write, and the cluster heals", "[autopilot-sim]") {
  Seeds seeds(100, 10);
  using enum AutoAction;
  std::map<AutoAction, std::uint64_t> actions;
  std::size_t acknowledged = 0;
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed);
    Run run(seed);
    std::vector<std::string> wrong;
    try {
      run.play();
    } catch (const std::runtime_error& error) {
      wrong.emplace_back(error.what());
    }
    acknowledged += run.stage().acknowledged();
    for (const AutoAction action : {join, out, restore, AutoAction::rename, replace, retire,
                                    AutoAction::remove, double_arcs, mark, unmark})
      actions[action] += run.stage().count(action);
    std::ranges::copy(run.stage().history(), std::back_inserter(run.story()));
    seeds.report(seed, wrong, run.story());
  }
  CHECK(acknowledged > 0);
  if (!seeds.suffice_for("autopilot: every common action occurs", 100)) return;
  CHECK(acknowledged > 20 * seeds.count());
  for (const auto& entry : actions) {
    INFO(name(entry.first));
    CHECK(entry.second > seeds.count() / 50);
  }
}

}  // namespace
}  // namespace ouro::node::autopilot_sim_test
