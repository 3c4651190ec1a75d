#include "api/monitoring/documents/used_buckets_json.hpp"
#include "base/random.hpp"
#include "kv/storage/bucket_places.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace ouro::api::used_buckets_test {
namespace {

/// The document of a node that has `names`, which are in bucket order.
NodeDocument node_page(const std::vector<std::string>& names, const std::string& cursor) {
  const auto first =
      std::ranges::upper_bound(names, kv::bucket_order(cursor), {}, kv::bucket_order);
  return {"n", 0, used_buckets_json({first, names.end()}), {}, {}};
}

}  // namespace

TEST_CASE("the pages of used buckets have every name of every node once") {
  SeededRandom random(1);
  std::vector<std::string> all;
  std::vector<std::vector<std::string>> nodes(3);
  for (int i = 0; i < 3000; ++i) {
    all.push_back(std::to_string(i));
    nodes[random.one_in(4) ? 0 : 1].push_back(all.back());
    if (random.one_in(2)) nodes[2].push_back(all.back());
  }
  std::vector<std::string> listed;
  std::string cursor;
  do {
    std::vector<NodeDocument> documents;
    documents.reserve(nodes.size());
    for (const auto& names : nodes) documents.push_back(node_page(names, cursor));
    const auto page = nlohmann::json::parse(used_buckets_page(0, documents, cursor));
    for (const auto& bucket : page["buckets"]) listed.push_back(bucket["name"]);
    CHECK(page["partial"] == false);
    cursor = page.value("cursor", "");
    CHECK(page["more"] == !cursor.empty());
  } while (!cursor.empty() && listed.size() <= all.size());
  CHECK(listed == all);
}

TEST_CASE("a page of used buckets is partial if a node is silent") {
  const auto partial = [](const NodeDocument& node) {
    return nlohmann::json::parse(used_buckets_page(0, {node}, ""))["partial"].get<bool>();
  };
  CHECK(partial({"n", 0, "", "unreachable", {}}));
  CHECK_FALSE(partial({"n", 0, used_buckets_json({"b"}), {}, {}}));
}

}  // namespace ouro::api::used_buckets_test
