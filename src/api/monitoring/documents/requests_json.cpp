#include "api/monitoring/documents/requests_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "base/base64.hpp"
#include "runtime/url.hpp"

#include <chrono>

namespace ouro::api {
namespace {

void add_key(Json& entry, const kv::KeyName& name) {
  entry["bucket"] = name.bucket;
  if (is_utf8(name.key))
    entry["key"] = name.key;
  else
    entry["key_base64"] = encode_base64(name.key, Base64::standard);
}

}  // namespace

std::string slow_json(const std::vector<kv::SlowRequest>& slow, bool with_fields) {
  Json requests = Json::array();
  for (const kv::SlowRequest& request : slow) {
    Json entry{{"at", rfc3339(request.at)},
               {"op", names_of(request.operation)[static_cast<std::size_t>(request.operation)]}};
    add_key(entry, request.name);
    entry["time_us"] = std::chrono::duration_cast<std::chrono::microseconds>(request.time).count();
    entry["outcome"] = names_of(request.ended)[static_cast<std::size_t>(request.ended)];
    entry["method"] = request.method;
    entry["route"] = request.route;
    entry["status"] = request.status;
    entry["request_id"] = request.request_id;
    if (with_fields && !request.fields.empty()) entry["fields"] = request.fields;
    request.for_each_detail([&entry](const char* name, const auto& value) { entry[name] = value; });
    for (const auto& [name, stage] : kv::journey_stages)
      if (const auto time = request.stages.*stage / std::chrono::microseconds(1); time > 0)
        entry["stages_us"][std::string(name)] = time;
    requests.push_back(std::move(entry));
  }
  return dump_json(Json{{"requests", std::move(requests)}});
}

std::string hot_keys_json(const std::vector<kv::HotKeys::Entry>& hot) {
  Json keys = Json::array();
  for (const kv::HotKeys::Entry& entry : hot) {
    // Loops of a node are summed by this name.
    Json shown{{"name", entry.name.bucket + "/" + percent_encode(entry.name.key, true)}};
    add_key(shown, entry.name);
    shown["requests"] = entry.count * kv::HotKeys::sampling;
    shown["error"] = entry.error * kv::HotKeys::sampling;
    keys.push_back(std::move(shown));
  }
  return dump_json(Json{{"keys", std::move(keys)}});
}

}  // namespace ouro::api
