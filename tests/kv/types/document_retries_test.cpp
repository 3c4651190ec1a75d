// Retries and partial merges among three replicas neither lose nor revive a field (R23).
#include "base/random.hpp"
#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <bitset>
#include <string>
#include <vector>

namespace ouro::kv::document_retries_test {
namespace {

constexpr std::size_t request_count = 5;
using Requests = std::bitset<request_count>;

/// What a request does to the field "f".
enum class Action : std::uint8_t { patch, put, patch_other, renew, erase, put_other, remove };

struct Node {
  TypedReplica replica;
  Requests seen{};
};

/// Three replicas, and the order in which the requests really replaced each other.
struct History {
  History() {
    for (Node& node : nodes) node.replica.keeps_history = true;
  }

  void write(std::size_t at, std::size_t request) {
    auto& [replica, seen] = nodes[at];
    const Action action = actions[request];
    // TypedReplica's deletes have no idempotency key.
    if (seen[request] || (action == Action::remove && applied[request])) return;
    for (Node& node : nodes) node.replica.now += one_second;
    const bool sets = action <= Action::put;
    const std::string value = nested ? R"({"in":)" + value_of(request) + "}" : value_of(request);
    std::string json = R"({"g":1})";
    if (sets || action == Action::erase) json = R"({"f":)" + (sets ? value : "null") + "}";
    const bool is_put = action == Action::put || action == Action::put_other;
    if (action == Action::remove)
      replica.remove();
    else if (action == Action::renew)
      REQUIRE(replica.renew("{}", 1000));
    else
      REQUIRE(replica.write_document(json, is_put, {value_of(request)}));
    if (sets || action >= Action::erase) {
      writers.set(request);
      for (std::size_t earlier = 0; earlier < request_count; ++earlier)
        if (seen[earlier]) replaced_by[earlier].set(request);
    }
    seen.set(request);
    applied.set(request);
  }

  void merge(std::size_t at, const Node& from, bool corrects = true) {
    TypedReplica& replica = nodes[at].replica;
    replica.pull(from.replica);
    nodes[at].seen |= from.seen;
    const std::string text = replica.text();
    if (corrects && replica.correct()) CHECK(replica.text() == text);
  }

  /// As HistoryTrimmer.
  void stabilize(std::size_t at) {
    const std::array others{(at + 1) % 3, (at + 2) % 3};
    const DotSet clock = nodes[at].replica.seen;
    for (const std::size_t other : others) merge(at, nodes[other]);
    for (const std::size_t other : others) merge(other, nodes[at]);
    for (const std::size_t other : others) merge(at, nodes[other]);
    nodes[at].replica.stable = {clock, 0, 0};  // only replicas apply retries here
  }

  std::string heal() {
    for (std::size_t i = 0; i < 9; ++i) merge((i + 1) % 3, nodes[i % 3]);
    for (Node& node : nodes) {
      CHECK_FALSE(node.replica.correct());
      CHECK(node.replica.text() == nodes[0].replica.text());
    }
    return nodes[0].replica.text();
  }

  std::vector<std::string> violations(const std::string& text) const {
    std::array<Requests, request_count> successors = replaced_by;
    for (std::size_t via = 0; via < request_count; ++via)
      for (Requests& reached : successors)
        if (reached[via]) reached |= successors[via];
    for (std::size_t request = 0; request < request_count; ++request) {
      if (!writers[request] || actions[request] > Action::put) continue;
      const bool shown = text.contains(value_of(request));
      bool removed = false;
      for (std::size_t other = 0; other < request_count; ++other) {
        removed = removed || (successors[request][other] && actions[other] >= Action::erase);
        if (shown && replaced_by[request][other] && !successors[other][request])
          return {"a replaced field has returned: " + text};
      }
      if (!removed && !text.contains("value"))
        return {"a field that no client removed is lost: " + text};
    }
    return {};
  }

  static std::string value_of(std::size_t request) {
    return "\"value" + std::to_string(request) + "\"";
  }

  std::array<Node, 3> nodes{{{TypedReplica(1)}, {TypedReplica(2)}, {TypedReplica(3)}}};
  std::array<Action, request_count> actions{};
  bool nested = false;
  Requests applied, writers;
  std::array<Requests, request_count> replaced_by{};
};

TEST_CASE("replicas that each see a part of a cycle of retries leave a value", "[history]") {
  History t;
  t.actions.fill(GENERATE(Action::patch, Action::put));
  t.actions[3] = GENERATE(Action::patch_other, Action::renew);
  const bool corrects = GENERATE(false, true);
  for (std::size_t at = 0; at < 3; ++at) t.write(at, at);
  for (std::size_t at = 0; at < 3; ++at) t.write(at, (at + 1) % 3);
  const std::array<Node, 3> earlier = t.nodes;
  const std::size_t merging = GENERATE(1U, 3U);
  for (std::size_t at = 0; at < merging; ++at) {
    t.merge(at, earlier[(at + 1) % 3], corrects);
    if (!corrects) t.write(at, 3);
  }
  SECTION("with all idempotency records") {}
  SECTION("after the record of a first attempt was evicted") {
    for (Node& node : t.nodes)
      for (Sibling& entry : node.replica.object.live)
        std::erase_if(entry.receipts, [&t](const Receipt& receipt) {
          return receipt.dot == Dot{t.nodes[1].replica.self, 1};
        });
  }
  CHECK(t.heal().starts_with(R"({"f":)"));
}

TEST_CASE("random retries and partial merges neither lose nor revive a field", "[history]") {
  const bool trims = GENERATE(false, true);
  Seeds seeds(3000, 300);
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed, trims);
    SeededRandom random(seed);
    History t;
    t.nested = random.below(2) == 0;
    for (std::size_t i = 0; i < request_count; ++i)
      t.actions[i] = static_cast<Action>(random.below(i < 3 ? 2 : 7));
    for (std::size_t left = 1 + random.below(7); left > 0; --left)
      t.write(left % 3, random.below(3));
    std::vector<Node> states(t.nodes.begin(), t.nodes.end());
    for (std::size_t left = random.below(12); left > 0; --left) {
      const std::size_t at = random.below(3), from = random.below(states.size());
      if (trims && random.below(4) == 0) t.stabilize(at);
      if (random.below(2) == 0)
        t.write(at, random.below(request_count));
      else
        t.merge(at, states[from], random.below(4) != 0);
      states.push_back(t.nodes[at]);
    }
    CHECK(t.writers.any());
    seeds.report(seed, t.violations(t.heal()));
  }
}

}  // namespace
}  // namespace ouro::kv::document_retries_test
