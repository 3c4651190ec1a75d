#include "api/monitoring/documents/used_buckets_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/monitoring/documents/documents_json.hpp"
#include "kv/storage/bucket_places.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace ouro::api {
namespace {

struct UsedBuckets {
  std::map<std::string, std::string> names;  // by kv::bucket_order()
  std::string end;  // the order key up to which every node has reported; empty: all have finished
  bool partial = false;

  void add(const NodeDocument& node) {
    const Json document = Json::parse(node.text, nullptr, false);
    const Json::json_pointer list("/totals/buckets");
    if (!node.error.empty() || !document.is_object() || !document.contains(list)) {
      partial = true;
      return;
    }
    std::string last;
    for (const Json& bucket : document.at(list)) {
      const auto name = bucket.find("name");
      if (name == bucket.end() || !name->is_string()) continue;
      last = kv::bucket_order(name->get<std::string>());
      names.emplace(last, name->get<std::string>());
    }
    if (document.contains("more") && document.at("more") == true && (end.empty() || last < end))
      end = last;
  }
};

}  // namespace

std::string used_buckets_json(const std::vector<std::string>& names) {
  Json buckets = Json::array();
  for (std::size_t i = 0; i < std::min(names.size(), used_buckets_page_size); ++i)
    buckets.push_back({{"name", names[i]}});
  return dump_json(Json{{"totals", {{"buckets", std::move(buckets)}}},
                        {"more", names.size() > used_buckets_page_size}});
}

std::string used_buckets_page(WallTime as_of, std::vector<NodeDocument> nodes,
                              std::string_view cursor) {
  UsedBuckets used;
  for (NodeDocument& node : nodes) {
    used.add(node);
    node.text = "{}";
  }
  Json buckets = Json::array();
  const std::string start = kv::bucket_order(cursor);
  for (const auto& [order, name] : used.names)
    if (order > start && (used.end.empty() || order <= used.end))
      buckets.push_back({{"name", name}});
  Json page = Json::parse(cluster_document(as_of, nodes));
  page["buckets"] = std::move(buckets);
  page["more"] = !used.end.empty();
  if (!used.end.empty()) page["cursor"] = used.names.at(used.end);
  page["partial"] = used.partial;
  return dump_json(page);
}

}  // namespace ouro::api
