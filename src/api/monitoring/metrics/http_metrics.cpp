#include "api/http/route.hpp"
#include "api/monitoring/metrics/metrics_parts.hpp"

#include <array>
#include <string>

namespace ouro::api {
namespace {

std::string method_name(HttpMethod method) {
  switch (method) {
    case HttpMethod::put:
      return "PUT";
    case HttpMethod::post:
      return "POST";
    case HttpMethod::patch:
      return "PATCH";
    case HttpMethod::del:
      return "DELETE";
    default:
      return "GET";  // and HEAD, which takes the same route
  }
}

}  // namespace

// Of the many routes only those that were asked have a series.
void write_http(Exposition& out, const std::vector<const HttpCounts*>& loops) {
  constexpr std::array<const char*, HttpCounts::classes> names{"2xx", "3xx", "4xx", "5xx"};
  out.counter("ouro_http_requests", "HTTP responses, by route and status class.");
  for (std::size_t route = 0; route <= routes().size(); ++route) {
    const bool known = route < routes().size();
    for (std::size_t digit = 0; digit < names.size(); ++digit) {
      std::uint64_t sum = 0;
      for (const HttpCounts* loop : loops) sum += loop->all()[route][digit].value();
      if (sum == 0) continue;
      out.sample(static_cast<double>(sum),
                 {{"method", known ? method_name(routes()[route].method) : "other"},
                  {"route", known ? std::string(routes()[route].path) : "none"},
                  {"status", names[digit]}});
    }
  }
}

void write_traces(Exposition& out, const SpanSink* spans) {
  if (spans == nullptr) return;
  out.counter("ouro_trace_spans", "Trace spans, by export outcome.");
  out.sample(static_cast<double>(spans->sent.value()), {{"outcome", "sent"}});
  out.sample(static_cast<double>(spans->dropped.value()), {{"outcome", "dropped"}});
}

}  // namespace ouro::api
