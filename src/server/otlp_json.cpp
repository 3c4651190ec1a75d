#include "server/otlp_json.hpp"

#include "api/http/version.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ouro::server {
namespace {

using Json = nlohmann::ordered_json;

Json text_attribute(std::string_view name, std::string_view text) {
  return {{"key", name}, {"value", {{"stringValue", text}}}};
}

Json attribute(const Span::Note& note) {
  if (const auto* const number = std::get_if<std::int64_t>(&note.value))
    return {{"key", note.name}, {"value", {{"intValue", std::to_string(*number)}}}};
  return text_attribute(note.name, std::get<std::string>(note.value));
}

int kind_of(SpanKind kind) {
  switch (kind) {
    case SpanKind::server:
      return 2;
    case SpanKind::client:
      return 3;
    default:
      return 1;
  }
}

Json span_json(const Span& span) {
  constexpr int failed = 2;
  const std::uint64_t begun = span.begun * 1000;
  Json entry{{"traceId", trace_id(span.context)},
             {"spanId", fmt::format("{:016x}", span.context.span)}};
  if (!span.context.state.empty()) entry["traceState"] = span.context.state.view();
  if (span.parent != 0) entry["parentSpanId"] = fmt::format("{:016x}", span.parent);
  entry["name"] = span.name;
  entry["kind"] = kind_of(span.kind);
  entry["startTimeUnixNano"] = std::to_string(begun);
  entry["endTimeUnixNano"] = std::to_string(begun + static_cast<std::uint64_t>(span.time.count()));
  Json attributes = Json::array();
  for (const Span::Note& note : span.notes) attributes.push_back(attribute(note));
  entry["attributes"] = std::move(attributes);
  if (span.failed) entry["status"] = {{"code", failed}};
  return entry;
}

}  // namespace

std::string otlp_json(const std::vector<Span>& spans, std::string_view node) {
  Json all = Json::array();
  for (const Span& span : spans) all.push_back(span_json(span));
  Json resource, scope, part, document;
  resource["attributes"] = Json::array({text_attribute("service.name", "ouro"),
                                        text_attribute("service.instance.id", node),
                                        text_attribute("service.version", api::version())});
  scope["scope"]["name"] = "ouro";
  scope["spans"] = std::move(all);
  part["resource"] = std::move(resource);
  part["scopeSpans"] = Json::array({std::move(scope)});
  document["resourceSpans"] = Json::array({std::move(part)});
  // Header fields may have bytes that are no text.
  return document.dump(-1, ' ', false, Json::error_handler_t::replace);
}

PartialSuccess parse_partial_success(std::string_view body) {
  constexpr std::size_t body_max = 64 << 10, message_max = 200;
  PartialSuccess result;
  if (body.size() > body_max) return result;
  const Json document = Json::parse(body, nullptr, false);
  const auto partial = document.find("partialSuccess");
  if (partial == document.end()) return result;
  if (const auto count = partial->find("rejectedSpans"); count != partial->end()) {
    // Protobuf's JSON mapping writes 64-bit integers as strings, and allows numbers.
    if (count->is_number_unsigned()) result.rejected = count->get<std::uint64_t>();
    if (const auto* const text = count->get_ptr<const std::string*>())
      std::from_chars(text->data(), text->data() + text->size(), result.rejected);
  }
  if (const auto text = partial->find("errorMessage"); text != partial->end() && text->is_string())
    result.message = text->get<std::string>().substr(0, message_max);
  const auto unsafe = [](unsigned char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; };
  std::ranges::replace_if(result.message, unsafe, ' ');
  return result;
}

}  // namespace ouro::server
