#include "api/data/watch_json.hpp"

#include "api/http/json.hpp"
#include "api/http/json_parts.hpp"

#include <utility>

namespace ouro::api {
namespace {

const char* name_of(const kv::ChangeEvent& event) { return event.exists ? "put" : "delete"; }

void put_change(Json& data, const kv::ChangeEvent& event) {
  put_bytes(data, "key", event.key);
  if (event.member) put_bytes(data, "member", *event.member);
  if (event.exists) data["etag"] = event.etag;
  if (event.siblings > 1) data["siblings"] = event.siblings;
  if (!event.context.empty()) data["context"] = event.context;
  const auto put_value = [](Json& object, const kv::FoundValue& value) {
    put_bytes(object, "value", value.value.view());
    put_bytes(object, "content_type", value.content_type);
  };
  if (event.values.size() == 1) return put_value(data, event.values.front());
  for (const kv::FoundValue& value : event.values) {
    Json sibling{{"etag", value.etag}};
    put_value(sibling, value);
    data["values"].push_back(std::move(sibling));
  }
}

std::string sse(std::string_view name, const Json& data) {
  // dump_json() ends the line, and has no other inside.
  return "event: " + std::string(name) + "\ndata: " + dump_json(data) + "\n";
}

}  // namespace

std::string changes_events(const ChangeBatch& changes) {
  std::string text;
  for (const auto& [event, id] : changes.events) {
    Json data = Json::object();
    put_change(data, event);
    if (!id.empty()) text.append("id: ").append(id).append("\n");
    text += sse(name_of(event), data);
  }
  if (changes.resync)
    text += sse("resync", {{"detail",
                            "some changes are no longer retained: list the bucket to catch up; the "
                            "stream continues with new changes"}});
  if (!changes.ended.empty()) text += sse("end", {{"detail", changes.ended}});
  return text;
}

std::string cursor_event(const std::string& cursor) {
  return "id: " + cursor + "\n" + sse("cursor", {{"cursor", cursor}});
}

std::string error_event(const Problem& problem, const Asked& asked) {
  return "event: error\ndata: " + problem_json(problem, asked.request_id, asked.trace) + "\n";
}

std::string changes_json(const ChangeBatch& changes, const std::string& cursor) {
  Json events = Json::array();
  for (const auto& [event, id] : changes.events) {
    Json entry{{"event", name_of(event)}};
    put_change(entry, event);
    events.push_back(std::move(entry));
  }
  Json document{{"events", std::move(events)}, {"resync", changes.resync}};
  if (!changes.ended.empty()) document["ended"] = changes.ended;
  document["cursor"] = cursor;
  return dump_json(document);
}

}  // namespace ouro::api
