#include "api/data/batch_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "base/check.hpp"

#include <cctype>
#include <string>
#include <string_view>

namespace ouro::api {
namespace {

/// "Ouro-Context" is "context".
std::string member_name(std::string_view field) {
  std::string name(field.substr(std::string_view("Ouro-").size()));
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::tolower(c));
  return name;
}

constexpr std::string_view meta_field = "Ouro-Meta-";

/// Calls tell(member, value) for each field that says something of the key.
template <class Tell>
void for_each_field(const HttpResponse& response, Tell tell) {
  for (const auto& [name, value] : response.fields) {
    if (name == "ETag")
      tell("etag", std::string_view(value).substr(1, value.size() - 2));
    else if (name == "Content-Type" && response.status == 200)
      tell("content_type", value);
    else if (name.starts_with("Ouro-") && name != "Ouro-Epoch" && !name.starts_with(meta_field))
      tell(member_name(name), value);
  }
}

/// The last member of a siblings_json() document, with the comma before it.
std::string_view values_member(std::string_view siblings) {
  const std::size_t begin = siblings.find(",\"values\":");
  check(begin != siblings.npos && siblings.ends_with("]}\n"));
  return siblings.substr(begin, siblings.size() - 2 - begin);
}

/// Straight into the text, for there may be a thousand, with long values.
void put_result(std::string& out, const HttpResponse& response) {
  out += "{\"status\":";
  out += std::to_string(response.status);
  for_each_field(response, [&out](std::string_view member, std::string_view value) {
    put_json_name(out, member);
    put_json_text(out, value);
  });
  std::string meta;
  for (const auto& [name, value] : response.fields) {
    if (!name.starts_with(meta_field)) continue;
    meta += meta.empty() ? '{' : ',';
    put_json_text(meta, std::string_view(name).substr(meta_field.size()));
    meta += ':';
    put_json_text(meta, meta_text(value));
  }
  if (!meta.empty()) {
    put_json_name(out, "meta");
    out += meta;
    out += '}';
  }
  if (response.status == 200) put_json_bytes(out, "value", response.body.view());
  if (response.status == 300) out += values_member(response.body.view());
  out += '}';
}

void put_written(std::string& out, const kv::Written& written) {
  out += written.existed ? R"({"status":204)" : R"({"status":201)";
  const auto put_member = [&out](std::string_view name, std::string_view text) {
    put_json_name(out, name);
    put_json_text(out, text);
  };
  if (!written.etag.empty()) put_member("etag", written.etag);
  if (written.siblings > 1) put_member("siblings", std::to_string(written.siblings));
  if (!written.context.empty()) put_member("context", written.context);
  out.append(R"(,"replicas":")").append(std::string_view(Decimal(written.acknowledged)));
  out.append(1, '/').append(std::string_view(Decimal(written.replicas)));
  out.append(R"(","primaries":")").append(std::string_view(Decimal(written.primaries)));
  out += "\"}";
}

/// The members of a document, but for those that every problem has or that speak of the request.
void put_document(Json& result, std::string_view body) {
  const Json document = Json::parse(body, nullptr, false);
  if (!document.is_object()) return;
  for (const auto& [name, value] : document.items())
    if (name != "type" && name != "title" && name != "request_id") result[name] = value;
}

/// Of one that has a document to say why.
Json explained(const HttpResponse& response) {
  Json result{{"status", response.status}};
  for_each_field(response, [&result](std::string_view member, std::string_view value) {
    result[std::string(member)] = value;
  });
  put_document(result, response.body.view());
  return result;
}

}  // namespace

std::string results_json(const std::vector<BatchResult>& results) {
  std::string document = "{\"results\":[";
  for (const auto& [response, written] : results) {
    if (&response != &results.front().response) document += ',';
    if (written)
      put_written(document, *written);
    else if (response.status == 200 || response.status == 300 || response.body.empty())
      put_result(document, response);
    else
      document += explained(response).dump(-1, ' ', false, Json::error_handler_t::replace);
  }
  return document + "]}\n";
}

}  // namespace ouro::api
