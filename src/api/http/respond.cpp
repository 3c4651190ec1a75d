#include "api/http/respond.hpp"

#include "api/http/aws_response.hpp"
#include "api/http/json.hpp"
#include "api/http/text.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <array>
#include <charconv>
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

/// Writes "replica;dur=12.045, " in milliseconds, and returns its end.
char* put_time(char* at, std::string_view name, std::uint64_t microseconds) {
  constexpr std::size_t digits_max = 20;
  at = std::copy(name.begin(), name.end(), at);
  at = std::to_chars(at, at + digits_max, microseconds / 1000).ptr;
  const auto digit = [](std::uint64_t number) { return static_cast<char>('0' + number % 10); };
  const std::array rest{
      '.', digit(microseconds / 100), digit(microseconds / 10), digit(microseconds), ',', ' '};
  return std::copy(rest.begin(), rest.end(), at);
}

std::uint64_t whole_microseconds(Duration time) {
  return static_cast<std::uint64_t>(std::max(time, Duration()) / std::chrono::microseconds(1));
}

}  // namespace

HttpResponse new_response(unsigned status, const Asked& asked) {
  HttpResponse response;
  response.status = status;
  response.fixed_fields = fixed_fields;
  response.fields.add("X-Request-Id", asked.request_id);
  if (asked.trace.known()) response.set("traceresponse", traceparent(asked.trace));
  if (asked.time != 0) response.set("Ouro-Time", std::to_string(asked.time));
  if (!asked.ignored_header.empty())
    add_warning(response, std::string(asked.ignored_header.substr(0, 80)) +
                              " is not a header of this request, and was ignored");
  return response;
}

void add_warning(HttpResponse& response, std::string_view text) {
  // Names in a warning can hold any bytes, and a field value cannot.
  std::string value;
  for (const char& c : text)
    value += c >= ' ' && c <= '~' && c != '%' ? std::string(1, c) : percent_encode({&c, 1}, false);
  response.fields.add("Ouro-Warning", value);
}

void set_may_return(HttpResponse& response) { response.set("Ouro-May-Return", "true"); }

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
  if (asked.protocol == Protocol::dynamodb) return aws_problem_response(problem, asked);
  HttpResponse response = new_response(problem.status, asked);
  response.set("Content-Type", "application/problem+json");
  if (!problem.allow.empty()) response.set("Allow", problem.allow);
  if (problem.status == 401) response.set("WWW-Authenticate", R"(Bearer realm="ouro")");
  if (problem.retry_after > 0) response.set("Retry-After", std::to_string(problem.retry_after));
  set_body(response, asked, SharedBytes(problem_json(problem, asked.request_id, asked.trace)));
  return response;
}

void set_timing(HttpResponse& response, const kv::Journey& journey, Duration total) {
  const std::array<std::pair<std::string_view, Duration>, 4> stages{
      {{"queue;dur=", journey.queue},
       {"coordinate;dur=", journey.coordinate},
       {"replica;dur=", journey.replica},
       {"storage;dur=", journey.storage}}};
  constexpr std::size_t entry_max = 48;
  std::array<char, 5 * entry_max> text;
  char* end = text.data();
  // A stage that took no time was not needed.
  for (const auto& [name, time] : stages)
    if (const std::uint64_t taken = whole_microseconds(time)) end = put_time(end, name, taken);
  end = put_time(end, "total;dur=", whole_microseconds(total)) - 2;
  response.fields.add("Server-Timing", std::string_view(text.data(), end));
}

}  // namespace ouro::api
