#include "api/data/watch_json.hpp"

#include "api/http/json.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/meta_json.hpp"
#include "api/http/value_meta.hpp"
#include "base/base64.hpp"
#include "runtime/time_text.hpp"

#include <array>
#include <utility>

namespace ouro::api {
namespace {

const char* name_of(const kv::ChangeEvent& event) { return event.exists ? "put" : "delete"; }

void put_event_value(Json& object, const kv::FoundValue& value) {
  put_bytes(object, "value", value.value.view());
  put_bytes(object, "content_type", value.content_type);
  if (value.expires != 0) object["expires"] = rfc3339(value.expires);
  if (Json meta = meta_json(value.meta); !meta.empty()) object["meta"] = std::move(meta);
  if (!fits_json_object(value.meta))
    object["meta_base64"] = encode_base64(value.meta, Base64::standard);
}

Json event_version(const kv::FoundValue& value) {
  Json version{{"etag", value.etag}};
  put_event_value(version, value);
  return version;
}

void put_commit(Json& data, const kv::ChangeEvent& event) {
  constexpr std::array causes{"write", "expiry", "lease", "restore", "table_deleted"};
  data["time"] = rfc3339_micros(event.time);
  data["txn"] = event.txn;
  data["cause"] = causes.at(static_cast<std::size_t>(event.cause));
}

void put_change(Json& data, const kv::ChangeEvent& event) {
  put_bytes(data, "key", event.key);
  if (event.member) put_bytes(data, "member", *event.member);
  if (event.exists) data["etag"] = event.etag;
  if (event.siblings > 1) data["siblings"] = event.siblings;
  if (!event.context.empty()) data["context"] = event.context;
  if (event.values.size() == 1)
    put_event_value(data, event.values.front());
  else
    for (const kv::FoundValue& value : event.values) data["values"].push_back(event_version(value));
  if (event.expires != 0) data["expires"] = rfc3339(event.expires);
  if (event.time != 0) put_commit(data, event);
  if (event.old) data["old"] = event_version(*event.old);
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
  if (changes.listed) text += sse("listed", Json::object());
  if (changes.resolved != 0) text += sse("resolved", {{"time", rfc3339_micros(changes.resolved)}});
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
  if (changes.listed) events.push_back(Json{{"event", "listed"}});
  if (changes.resolved != 0)
    events.push_back(Json{{"event", "resolved"}, {"time", rfc3339_micros(changes.resolved)}});
  Json document{{"events", std::move(events)}, {"resync", changes.resync}};
  if (!changes.ended.empty()) document["ended"] = changes.ended;
  document["cursor"] = cursor;
  return dump_json(document);
}

}  // namespace ouro::api
