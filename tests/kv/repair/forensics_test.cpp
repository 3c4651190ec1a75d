// What a key's copies make together, and what is said of them.
#include "kv/repair/forensics.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <string_view>
#include <utility>
#include <vector>

namespace ouro::kv::forensics_test {
namespace {

/// Of a node that has these values and has seen no other writes than those in `seen`.
KeyCopy copy(NodeId node, const std::vector<Dot>& live, const std::vector<Dot>& seen) {
  KeyCopy copy;
  copy.node = node;
  copy.object = object(live);
  copy.context = dot_set(seen);
  return copy;
}
KeyCopy kept(NodeId node, const std::vector<Dot>& live, const std::vector<Dot>& seen) {
  KeyCopy kept = copy(node, live, seen);
  kept.primary = false;
  return kept;
}
KeyCopy silent(NodeId node) {
  KeyCopy copy;
  copy.node = node;
  copy.error = "unreachable";
  return copy;
}

KeyReport explained(std::vector<KeyCopy> copies) {
  KeyReport report;
  report.copies = std::move(copies);
  explain(report);
  return report;
}
bool says(const KeyReport& report, std::string_view words) {
  return report.why.find(words) != std::string::npos;
}

const Dot first = dot(n1, 1), second = dot(n2, 1);

TEST_CASE("copies that agree on a value are told so, and none is stale") {
  const KeyReport report = explained({copy(n1, {first}, {first}), copy(n2, {first}, {first})});
  CHECK(report.answer == std::vector{first});
  CHECK_FALSE((report.copies[0].stale || report.copies[1].stale));
  CHECK(says(report, "they agree on one value"));
}

TEST_CASE("a replica that lacks a write is stale, and a read repairs it") {
  const KeyReport report = explained({copy(n1, {first}, {first}), copy(n2, {}, {})});
  CHECK(report.answer == std::vector{first});
  CHECK_FALSE(report.copies[0].stale);
  CHECK(report.copies[1].stale);
  CHECK(says(report, "1 of them missed a write"));
}

// It was once denied: "deleted, or nobody ever wrote it".
TEST_CASE("a value that only others keep for the replicas exists") {
  const KeyReport report =
      explained({copy(n1, {}, {}), copy(n2, {}, {}), kept(n3, {first}, {first})});
  CHECK(report.answer == std::vector{first});
  CHECK_FALSE(report.copies[2].stale);
  CHECK(says(report, "2 of 2 replicas responded; fallback nodes with hints"));
  CHECK(says(report, "the hints have not reached any replica yet"));
}

TEST_CASE("what others keep changes nothing where the replicas have seen it") {
  const KeyReport report =
      explained({copy(n1, {second}, {first, second}), kept(n3, {first}, {first})});
  CHECK(report.answer == std::vector{second});
  CHECK(says(report, "they agree on one value"));
}

/// A copy whose one value has ended.
KeyCopy ended(NodeId node, const Dot& dot, WallTime at) {
  KeyCopy held = copy(node, {dot}, {dot});
  held.object.live[0].expires = at;
  return held;
}

TEST_CASE("a value whose time to live is over is said to have ended, not to be deleted") {
  KeyReport report;
  report.now = 100'000'000;
  report.copies = {ended(n1, first, 90'000'000), copy(n2, {}, {first})};
  explain(report);
  CHECK(report.answer.empty());
  CHECK_FALSE((report.copies[0].stale || report.copies[1].stale));
  CHECK(says(report, "the last value expired 10 s ago"));
}

TEST_CASE("where the last writer wins the value that lost is named") {
  KeyReport report;
  report.conflicts = cluster::Conflicts::lww;
  report.copies = {copy(n1, {first, second}, {first, second})};
  explain(report);
  CHECK(report.answer == std::vector{second});
  CHECK(report.lost == std::vector{first});
  CHECK(says(report, "superseded " + to_string(first)));
}

TEST_CASE("nobody is said to have no value who was not heard") {
  CHECK(says(explained({copy(n1, {}, {first}), copy(n2, {}, {first})}),
             "deleted, has expired, or was never written"));
  CHECK(says(explained({copy(n1, {}, {first}), silent(n2)}), "that did not respond"));
  CHECK(says(explained({silent(n1), silent(n2)}), "reads fail"));
}

}  // namespace
}  // namespace ouro::kv::forensics_test
