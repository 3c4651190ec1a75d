#include "api/http/respond.hpp"

#include "api/http/json.hpp"
#include "api/http/text.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

// A stored value is shown by browsers as what it says it is, so none of these answers may run
// scripts or be taken for another type (OWASP: content sniffing, stored cross-site scripting).
constexpr std::string_view fixed_fields =
    "Vary: Accept-Encoding\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cache-Control: no-store\r\n"
    "Content-Security-Policy: default-src 'none'; sandbox\r\n";
constexpr std::string_view negotiated_fields =
    "Vary: Accept, Accept-Encoding\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cache-Control: no-store\r\n"
    "Content-Security-Policy: default-src 'none'; sandbox\r\n";
static_assert(negotiated_fields.ends_with(fixed_fields.substr(fixed_fields.find('\n'))));

constexpr std::size_t fields_of_value = 10;  // as many as the answer to a GET mostly has

constexpr std::size_t timing_size = 128;  // what it mostly needs

/// "replica;dur=12.045", in milliseconds; nothing for what took no time, for it was not needed.
void append_time(std::string& text, std::string_view name, Duration time) {
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  if (microseconds <= 0 && name != "total") return;
  if (!text.empty()) text += ", ";
  text.append(name).append(";dur=").append(std::to_string(microseconds / 1000)).append(1, '.');
  for (auto unit = 100; unit > 0; unit /= 10)
    text += static_cast<char>('0' + microseconds / unit % 10);
}

}  // namespace

HttpResponse new_response(unsigned status, const Asked& asked) {
  HttpResponse response;
  response.status = status;
  response.fixed_fields = fixed_fields;
  response.fields.reserve(fields_of_value);
  response.set("X-Request-Id", asked.request_id);
  if (asked.trace.known()) response.set("traceresponse", traceparent(asked.trace));
  return response;
}

void vary_by_accept(HttpResponse& response) { response.fixed_fields = negotiated_fields; }

void set_body(HttpResponse& response, const Asked& asked, SharedBytes body) {
  if (asked.method == HttpMethod::head)
    response.head_content_length = body.size();
  else
    response.body = std::move(body);
}

HttpResponse json_response(const Asked& asked, std::string document, unsigned status) {
  HttpResponse response = new_response(status, asked);
  response.set("Content-Type", "application/json");
  set_body(response, asked, SharedBytes(std::move(document)));
  return response;
}

HttpResponse problem_response(const Problem& problem, const Asked& asked) {
  HttpResponse response = new_response(problem.status, asked);
  response.set("Content-Type", "application/problem+json");
  if (!problem.allow.empty()) response.set("Allow", problem.allow);
  if (problem.status == 401) response.set("WWW-Authenticate", R"(Bearer realm="ouro")");
  if (problem.retry_after > 0) response.set("Retry-After", std::to_string(problem.retry_after));
  set_body(response, asked, SharedBytes(problem_json(problem, asked.request_id, asked.trace)));
  return response;
}

void set_timing(HttpResponse& response, const kv::Journey& journey, Duration total) {
  std::string text;
  text.reserve(timing_size);
  append_time(text, "queue", journey.queue);
  append_time(text, "coordinate", journey.coordinate);
  append_time(text, "replica", journey.replica);
  append_time(text, "storage", journey.storage);
  append_time(text, "total", total);
  response.set("Server-Timing", std::move(text));
}

}  // namespace ouro::api
