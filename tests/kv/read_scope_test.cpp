// Reads, scans, watches and backups in a cluster with regions.
#include "kv/model/read_scope.hpp"

#include "cluster/state/families.hpp"
#include "kv/backup/range_walk.hpp"
#include "kv/feed/feed_cursor.hpp"
#include "kv/feed/news_round.hpp"
#include "kv/scan/coverage.hpp"
#include "kv/scan/name_page.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "kv/wire/wire.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::kv::read_scope_test {
namespace {

using cluster::RegionId;
using cluster::Scope;
using Nodes = std::vector<NodeId>;
using Numbers = std::vector<std::size_t>;

constexpr RegionId eu{0}, us{1}, ap{2};
constexpr NodeId e1{1}, e2{2}, e3{3}, u1{4}, u2{5}, a1{6};
constexpr unsigned family = cluster::layout_family(1);

ring::Ring ring_of(const Nodes& nodes) {
  std::vector<ring::Member> members;
  for (const NodeId node : nodes) members.push_back({node, "", 1});
  Nodes owners;
  for (std::size_t arc = 0; arc < 16; ++arc) owners.push_back(nodes[arc % nodes.size()]);
  return {7, owners, members};
}

/// Bucket "b" has regions=eu:3,us:2. Its list for arc 0 is e1, e2, e3, u1, u2.
std::shared_ptr<const cluster::View> three_regions() {
  cluster::ViewParts parts{1, 0, ring_of({e1, e2, e3}), {}, {}};
  parts.regions.others.emplace(us, ring_of({u1, u2}));
  parts.regions.others.emplace(ap, ring_of({a1}));
  parts.region_names = {{eu, "eu"}, {us, "us"}, {ap, "ap"}};
  for (const NodeId id : {e1, e2, e3, u1, u2, a1})
    parts.nodes.push_back({id, "n" + std::to_string(to_integer(id)), "h", 1, 2, "", 1, false,
                           id <= e3   ? eu
                           : id <= u2 ? us
                                      : ap});
  cluster::BucketProperties bucket;
  bucket.n = 5;
  bucket.regions = {{eu, 3}, {us, 2}};
  bucket.layout_family = family;
  parts.buckets["b"] = bucket;
  return std::make_shared<const cluster::View>(std::move(parts));
}

struct Regions {
  [[nodiscard]] std::span<const NodeId> all() const { return view->replicas(0, family).reads; }
  [[nodiscard]] ScanQuorums scan(ring::Arc arc, Scope scope, NodeId self) const {
    return scan_quorums(*view, view->replicas(arc, family).reads, bucket, {.scope = scope}, self);
  }
  /// r, pr and holders of each list.
  [[nodiscard]] Numbers needs(const cluster::QuorumRequest& request) const {
    const cluster::Quorums quorums =
        cluster::resolve_quorums(*view, cluster::placement_of(*view, "b", 0), request);
    Numbers numbers;
    for (const auto& [r, pr, holders] : read_needs(quorums))
      numbers.insert(numbers.end(), {r, pr, holders});
    return numbers;
  }

  std::shared_ptr<const cluster::View> view = three_regions();
  cluster::BucketProperties bucket = view->bucket("b");
};

const Dot old_dot = dot(n0, 1), new_dot = dot(n0, 2);

std::vector<ReadReplica> two_lists() {
  return {{e1, true, true, 0},
          {e2, true, false, 0},
          {e3, true, false, 0},
          {u1, true, false, 1},
          {u2, true, false, 1}};
}

void respond(ReadQuorum& read, const Nodes& nodes, const Dot& live = old_dot) {
  for (const NodeId node : nodes) read.add_data(node, object({live}), DotSet{old_dot, live});
}

TEST_CASE("only a majority of primaries must hold a read's result") {
  const Regions t;
  CHECK(t.needs({.scope = Scope::global}) == Numbers{3, 0, 0});
  CHECK(t.needs({.primaries = 2U, .scope = Scope::global}) == Numbers{3, 2, 0});
  CHECK(t.needs({.primaries = majority_of_each, .scope = Scope::global}) == Numbers{3, 3, 3});
  CHECK(t.needs({.primaries = majority_of_each, .scope = Scope::each}) ==
        Numbers{2, 2, 2, 2, 2, 2});
}

TEST_CASE("the replicas that are asked at once make up every quorum") {
  std::vector<ReadReplica> order = two_lists();
  put_quorums_first(order, {{2}, {1}});
  Nodes nodes;
  for (const ReadReplica& replica : order) nodes.push_back(replica.node);
  CHECK(nodes == Nodes{e1, e2, u1, e3, u2});
}

TEST_CASE("responses from one region do not count for another") {
  ReadQuorum read(two_lists(), ReadNeeds{{2}, {1}});
  respond(read, {e1, e2, e3});
  CHECK(read.state() == ReadState::waiting);
  CHECK(!read.is_short(0));
  CHECK(read.is_short(1));
  read.add_failure(u1);
  SECTION("the other replica responds") {
    respond(read, {u2}, new_dot);
    CHECK(read.state() == ReadState::done);
    CHECK(dots_of(read.answer().live) == std::vector{new_dot});
  }
  SECTION("it fails too") {
    read.add_failure(u2);
    CHECK(read.state() == ReadState::lost);
    CHECK(!read.is_lost(0));
    CHECK(read.is_lost(1));
  }
}

TEST_CASE("a strict read waits until every region holds its result") {
  ReadQuorum read(two_lists(), ReadNeeds{{2, 2, 2}, {2, 2, 2}});
  respond(read, {e1, e2, e3, u1}, new_dot);
  respond(read, {u2});
  CHECK(read.state() == ReadState::need_repair);
  read.begin_repair(u2);
  read.end_repair(u2, true);
  CHECK(read.state() == ReadState::done);
}

TEST_CASE("an unconfirmed replica needs the witnesses of its own list only") {
  ReadQuorum read(two_lists(), ReadNeeds{{2, 2, 0}, {1, 1, 0}});
  read.mark_unconfirmed(u1);
  respond(read, {e1, e2, u1});
  CHECK(read.witnesses() == Nodes{u2});
  CHECK(read.is_short(1));
  CHECK(read.state() == ReadState::waiting);
}

Coverage coverage_on(NodeId self, const Regions& t, NodeId down = {}) {
  return Coverage(ReplicaSelector(self, ReadDemand::range, [self, &t, down](NodeId node) {
    return PeerStatus{.reachable = node != down, .remote = !t.view->same_region(node, self)};
  }));
}

TEST_CASE("a global scan prefers the replicas of its own region, unless they are down") {
  const Regions t;
  const ScanQuorums quorums = t.scan(0, Scope::global, u2);
  CHECK(coverage_on(u2, t).choose(quorums) == Nodes{u2, u1, e1});
  CHECK(coverage_on(u2, t, u1).choose(quorums) == Nodes{u2, e1, e2});
}

TEST_CASE("a scan with the scope each fails without one region, and names it") {
  const Regions t;
  const auto quorums = [&](ring::Arc arc) { return t.scan(arc, Scope::each, e1); };
  Coverage coverage = coverage_on(e1, t);
  CHECK(coverage.choose(quorums(0)) == Nodes{e1, e2, u1, u2});
  coverage.failed(e3);
  coverage.failed(u1);
  CHECK(coverage.choose(quorums(0)).empty());
  const std::string text =
      silent_arcs(*t.view, quorums, [&](NodeId node) { return !coverage.has_failed(node); });
  CHECK(text.starts_with("region us: too few replicas responded for 16 of 16 arcs"));
  CHECK(text.ends_with(": n4 did not respond"));
}

TEST_CASE("only a global read of a bucket in several regions is marked as global") {
  const Regions t;
  CHECK(is_global(*t.view, "b", Scope::global));
  CHECK(!is_global(*t.view, "b", Scope::each));
  CHECK(!is_global(*t.view, "b", std::nullopt));
  CHECK(!is_global(*t.view, "other", Scope::global));
}

TEST_CASE("the mark of a global read reaches the replica") {
  for (const bool global : {false, true}) {
    FetchOrder fetch;
    fetch.global = global;
    const Message message = encode(fetch);
    CHECK(decode_fetch(message)->global == global);
    PageOrder page;
    page.arcs = {0};
    page.keys = 1;
    page.global = global;
    CHECK(decode<PageOrder>(encode(page))->global == global);
    NameOrder names;
    names.arc_count = names.keys = 8;
    names.arcs = names.full = ArcMask(8);
    names.global = global;
    CHECK(decode<NameOrder>(encode(names))->global == global);
  }
}

TEST_CASE("a backup needs a quorum in each region, and majorities of a global bucket") {
  Regions t;
  const auto needed = [&t] {
    Numbers numbers;
    for (const ScanQuorum& quorum : backup_quorums(*t.view, t.bucket, t.all()))
      numbers.push_back(quorum.needed);
    return numbers;
  };
  t.bucket.r = 3;
  CHECK(needed() == Numbers{3, 2});
  t.bucket.scope = Scope::global;
  CHECK(needed() == Numbers{2, 2});
}

TEST_CASE("a watch follows the replicas of the serving region") {
  const Regions t;
  CHECK(std::ranges::equal(watch_quorum(*t.view, 0, family, u2).replicas, std::array{u1, u2}));
  CHECK(std::ranges::equal(watch_quorum(*t.view, 0, family, a1).replicas, std::array{e1, e2, e3}));
}

TEST_CASE("a watch cursor keeps the region that issued it") {
  FeedCursor cursor;
  cursor.n = family;
  cursor.arc_count = 16;
  cursor.arcs[3] = DotSet{old_dot};
  cursor.base = CursorBase{5, 6};
  for (const std::optional<RegionId> region : {std::optional<RegionId>(), {eu}, {us}}) {
    cursor.region = region;
    const Result<FeedCursor> decoded = decode_cursor(encode_cursor(cursor, "b", ""), "b", "");
    REQUIRE(decoded.has_value());
    CHECK(*decoded == cursor);
  }
}

}  // namespace
}  // namespace ouro::kv::read_scope_test
