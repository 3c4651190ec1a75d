#include "api/monitoring/events/facts.hpp"

#include <fmt/format.h>

#include <utility>

namespace ouro::api {
namespace {

using cluster::swim::State;

class Comparison {
 public:
  Comparison(const ClusterMoment& before, const ClusterMoment& after)
      : before_(before), after_(after) {}

  std::vector<Fact> facts() && {
    members();
    liveness();
    log();
    change();
    leader();
    if (after_.hints_dropped > before_.hints_dropped)
      say("hints", {},
          fmt::format("hints dropped because the hint store was full or corrupt: {}",
                      after_.hints_dropped - before_.hints_dropped));
    return std::move(facts_);
  }

 private:
  void say(std::string kind, std::string node, std::string text) {
    facts_.push_back({after_.at, std::move(kind), std::move(node), std::move(text)});
  }

  void members() {
    for (const auto& [id, member] : after_.state->members) {
      const cluster::Member* const known = cluster::member(*before_.state, id);
      if (known == nullptr)
        say("joined", member.name, member.name + " joined the cluster");
      else if (known->run != 0 && known->run != member.run)
        say("restart", member.name, member.name + " restarted");
    }
    for (const auto& [id, member] : before_.state->members)
      if (!after_.state->members.contains(id))
        say("left", member.name, member.name + " is no longer a member");
  }

  void liveness() {
    for (const cluster::MemberLiveness& member : after_.liveness->members) {
      const cluster::MemberLiveness* const known = before_.liveness->find(member.id);
      const State was = known != nullptr ? known->state : State::alive;
      const cluster::Member* const named = cluster::member(*after_.state, member.id);
      if (was == member.state || named == nullptr) continue;
      const std::string& name = named->name;
      if (member.state == State::alive)
        say("alive", name, name + " is up again");
      else if (member.state == State::suspect)
        say("suspect", name, name + " is not responding and may be down");
      else
        say("dead", name, name + " is marked down");
    }
  }

  // Steps of arcs make epochs too, by the hundred: they are no news.
  void log() {
    for (const cluster::AuditEntry& entry : after_.state->audit)
      if (entry.epoch > before_.state->epoch)
        say("epoch", {}, fmt::format("epoch {}: {}", entry.epoch, entry.what));
  }

  void change() {
    const bool ran = before_.state->change.has_value(), runs = after_.state->change.has_value();
    if (!ran && runs) say("plan", {}, "rebalancing started: arcs are moving to their new owners");
    if (ran && !runs) say("plan", {}, "rebalancing finished: all arcs are on their new owners");
  }

  void leader() {
    if (before_.leader == after_.leader) return;
    const cluster::Member* const named = cluster::member(*after_.state, after_.leader);
    if (named == nullptr)
      say("leader", {}, "the metadata group has no leader");
    else
      say("leader", named->name, named->name + " is the metadata leader");
  }

  const ClusterMoment& before_;
  const ClusterMoment& after_;
  std::vector<Fact> facts_;
};

}  // namespace

std::vector<Fact> facts_between(const ClusterMoment& before, const ClusterMoment& after) {
  return Comparison(before, after).facts();
}

}  // namespace ouro::api
