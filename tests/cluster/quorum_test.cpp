// The lists and votes that a request needs.
#include "cluster/state/quorum.hpp"

#include "cluster/state/state_view.hpp"
#include "tests/cluster/region_fixture.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::cluster::quorum_test {
namespace {

using namespace testing;
using Nodes = std::vector<NodeId>;

/// "2/3 primaries 2, joint 3/5", or the error.
std::string text_of(const Quorums& quorums) {
  std::string text = quorums.error;
  for (const QuorumList& list : quorums.lists) {
    if (!quorums.error.empty()) break;
    if (!text.empty()) text += ", ";
    if (list.joint) text += "joint ";
    text.append(std::to_string(list.votes))
        .append("/")
        .append(std::to_string(list.replicas.size()));
    if (list.primaries > 0) text.append(" primaries ").append(std::to_string(list.primaries));
  }
  return text;
}

Nodes nodes(unsigned count) {
  Nodes list;
  for (unsigned id = 1; id <= count; ++id) list.push_back(NodeId(id));
  return list;
}

std::string resolve(unsigned replicas, const QuorumRequest& request,
                    const BucketProperties& bucket = {}) {
  const Nodes list = nodes(replicas);
  return text_of(resolve_quorums(RegionOf(), ArcPlacement::of(list, bucket), request));
}

constexpr QuorumRequest strict_read{Access::read, quorum_majority, quorum_majority};
constexpr QuorumRequest strict_write{Access::write, quorum_majority, quorum_majority};

TEST_CASE("a level becomes a count of the list that it meets", "[quorum]") {
  CHECK(resolve(1, strict_write) == "1/1 primaries 1");
  CHECK(resolve(2, strict_write) == "2/2 primaries 2");
  CHECK(resolve(5, strict_read) == "3/5 primaries 3");
  CHECK(resolve(4, {Access::read, quorum_all}) == "4/4");
  CHECK(resolve(3, {}) == "2/3");
}

TEST_CASE("a request's quorums go before its bucket's, and primaries raise votes", "[quorum]") {
  BucketProperties bucket;
  bucket.r = 1;
  bucket.w = 3;
  bucket.pw = 2;
  CHECK(resolve(3, {Access::read}, bucket) == "1/3");
  CHECK(resolve(3, {Access::read, 3U}, bucket) == "3/3");
  CHECK(resolve(3, {Access::read, {}, 3U}, bucket) == "3/3 primaries 3");
  CHECK(resolve(3, {Access::write}, bucket) == "3/3 primaries 2");
  CHECK(resolve(3, {Access::write, 1U}, bucket) == "2/3 primaries 2");
  CHECK(resolve(3, {Access::write, 1U, 0U}, bucket) == "1/3");
}

TEST_CASE("a quorum that the replicas cannot give is an error that names it", "[quorum]") {
  CHECK(resolve(3, {Access::write, 4U}).starts_with("w is 4 but must be from 1 to 3"));
  CHECK(resolve(3, {Access::read, 0U}).starts_with("r is 0"));
  CHECK(resolve(3, {Access::write, {}, 4U}).starts_with("pw is 4"));
  CHECK(resolve(3, {Access::read, 1U, 2U}).starts_with("pr is 2 and r is 1"));
  CHECK(resolve(3, {Access::write, quorum_majority, 3U}).starts_with("pw is 3 and w is 2"));
  BucketProperties bucket;
  bucket.w = 2;
  CHECK(mentions(resolve(1, {Access::write}, bucket), "the bucket's properties"));
}

TEST_CASE("strict requests need a majority of each list in every phase of a change", "[quorum]") {
  const Nodes three = nodes(3), five = nodes(5);
  const BucketProperties bucket;
  const auto both = [&](const Replicas& replicas) {
    const ArcPlacement arc{replicas, &bucket, &bucket};
    return text_of(resolve_quorums(RegionOf(), arc, strict_read)) + "; " +
           text_of(resolve_quorums(RegionOf(), arc, strict_write));
  };
  CHECK(both({three, three, five}) == "2/3 primaries 2; 2/3 primaries 2, joint 3/5 primaries 3");
  CHECK(both({five, five, three}) == "3/5 primaries 3; 3/5 primaries 3, joint 2/3 primaries 2");
  CHECK(both({five, five, {}}) == "3/5 primaries 3; 3/5 primaries 3");
}

/// Bucket "b" has regions=us:2,eu:3, and nothing in ap.
struct Regional {
  Regional() {
    set_regions(state, "b", {{us, 2}, {eu, 3}});
    bucket = cluster::bucket(state, "b");
  }
  [[nodiscard]] std::string resolve(QuorumRequest request, Scope scope, RegionId origin) const {
    const View view = view_of(state);
    request.scope = scope;
    request.origin = origin;
    const auto list = view.replicas(5, bucket.family()).reads;
    return text_of(resolve_quorums(view, ArcPlacement::of(list, bucket), request));
  }

  State state = founded_in({"eu", "eu", "eu", "us", "us", "us", "ap"});
  BucketProperties bucket;
};

TEST_CASE("a scope selects the lists, and a read begins with its own region", "[quorum]") {
  const Regional t;
  CHECK(t.resolve({}, Scope::local, eu) == "2/3");
  CHECK(t.resolve({}, Scope::local, us) == "2/2");
  CHECK(t.resolve({}, Scope::local, ap) == "2/2");
  CHECK(t.resolve(strict_read, Scope::global, eu) == "3/5 primaries 3");
  CHECK(t.resolve({Access::read}, Scope::each, eu) == "2/3, 2/2");
  CHECK(t.resolve({Access::write}, Scope::each, eu) == "2/2, 2/3");
}

TEST_CASE("a number is capped at a smaller list, and an error beyond the largest", "[quorum]") {
  Regional t;
  CHECK(t.resolve({Access::read, 3U}, Scope::each, eu) == "3/3, 2/2");
  CHECK(t.resolve({Access::read, 3U}, Scope::local, us).starts_with("r is 3"));
  CHECK(t.resolve({Access::read, 3U, quorum_majority}, Scope::local, eu) == "3/3 primaries 2");
  t.bucket.r = 4;
  t.bucket.pr = 3;
  CHECK(t.resolve({}, Scope::local, us) == "2/2 primaries 2");
}

TEST_CASE("buckets with the same replicas and quorums form one class", "[quorum]") {
  State state = two_regions();
  for (const char* const name : {"a", "b"}) set_regions(state, name, {{us, 2}});
  BucketProperties with_ttl = state.defaults;
  with_ttl.ttl_seconds = 5;
  done(state, SetBucket{"c", with_ttl, BucketContent::nothing});
  const View view = view_of(state);
  CHECK(quorum_classes(view) == std::vector<std::string_view>{"", "a"});
}

}  // namespace
}  // namespace ouro::cluster::quorum_test
