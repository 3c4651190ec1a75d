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
          fmt::format("{} writes kept for absent nodes were given up, for too many waited",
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
        say("joined", member.name, member.name + " became a member");
      else if (known->run != 0 && known->run != member.run)
        say("restart", member.name, member.name + " was started again");
    }
    for (const auto& [id, member] : before_.state->members)
      if (!after_.state->members.contains(id))
        say("left", member.name, member.name + " is no member any more");
  }

  void liveness() {
    for (const cluster::MemberLiveness& member : after_.liveness->members) {
      const cluster::MemberLiveness* const known = before_.liveness->find(member.id);
      const State was = known != nullptr ? known->state : State::alive;
      const cluster::Member* const named = cluster::member(*after_.state, member.id);
      if (was == member.state || named == nullptr) continue;
      const std::string& name = named->name;
      if (member.state == State::alive)
        say("alive", name, name + " answers again");
      else if (member.state == State::suspect)
        say("suspect", name, name + " does not answer: it may be dead");
      else
        say("dead", name, name + " is taken for dead");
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
    if (!ran && runs) say("plan", {}, "arcs begin to move to their new owners");
    if (ran && !runs) say("plan", {}, "all arcs are with their new owners");
  }

  void leader() {
    if (before_.leader == after_.leader) return;
    const cluster::Member* const named = cluster::member(*after_.state, after_.leader);
    if (named == nullptr)
      say("leader", {}, "the metadata group has no leader");
    else
      say("leader", named->name, named->name + " leads the metadata group");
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
