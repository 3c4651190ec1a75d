#include "client/sdk/creation.hpp"
#include "client/sdk/query_requests.hpp"
#include "client/sdk/target.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <ouro/sdk/query.hpp>

#include <utility>

namespace ouro::sdk {
namespace {

/// "/v1/ROUTE/BUCKET/NAME", or without an empty name.
std::string index_path(std::string_view route, std::string_view bucket, std::string_view name) {
  return bucket_path(route, bucket) + (name.empty() ? "" : "/") + percent_encode(name, false);
}

/// A proxy would remove such a segment from the path.
bool is_dot_segment(std::string_view name) { return name == "." || name == ".."; }

Failure dot_segment_failure() { return invalid_call(R"(an index cannot be named "." or "..")"); }

}  // namespace

Outcome<QueryPage> read_query_page(Transport& transport, const std::string& bucket,
                                   QueryOptions options, Pager& pager,
                                   const AggregateOptions* totals) {
  if (is_dot_segment(options.index)) return dot_segment_failure();
  options.cursor = pager.cursor();
  Outcome<std::string> body = encode_query(options, totals);
  if (!body) return body.error();
  Request request{.method = "POST",
                  .target = index_path("query", bucket, options.index),
                  .headers = {{"Content-Type", "application/json"}},
                  .body = *std::move(body)};
  add_parameter(request.target, "consistency", options.consistency);
  if (options.snapshot) add_parameter(request.target, "snapshot", *options.snapshot ? "1" : "0");
  const Outcome<Response> response = transport.send(std::move(request));
  if (!response) return response.error();
  Outcome<QueryPage> page =
      totals != nullptr ? decode_totals_page(response->body) : decode_query_page(response->body);
  if (page) pager.advance(*response, page->cursor);
  return page;
}

Outcome<Request> update_request(const std::string& bucket, const Selection& selection,
                                std::optional<std::string_view> patch) {
  if (selection.index.empty()) return invalid_call("an update by query needs an index");
  if (is_dot_segment(selection.index)) return dot_segment_failure();
  Outcome<std::string> body = encode_update(selection, patch);
  if (!body) return body.error();
  return Request{.method = "POST",
                 .target = index_path("update", bucket, selection.index),
                 .headers = {{"Content-Type", "application/json"}},
                 .body = *std::move(body),
                 .writes = true,
                 .at_most_once = true};
}

Outcome<Response> send_to_index(Transport& transport, const std::string& bucket,
                                std::string_view name, Request request) {
  if (name.empty()) return invalid_call("an index needs a name");
  if (is_dot_segment(name)) return dot_segment_failure();
  request.target = index_path("indexes", bucket, name);
  request.sends_timeout = false;
  const TimePoint deadline = std::chrono::steady_clock::now() + transport.timeout();
  for (unsigned conflicts = 1;; ++conflicts) {
    Outcome<Response> response = transport.send(request);
    if (response || !is_metadata_conflict(response.error()) || !back_off(conflicts, deadline))
      return response;
    request.sent_before = response.error().outcome_unknown();
  }
}

Outcome<std::optional<Match>> Query::next() {
  if (options_.limit == 0U) pager_.stop();
  return pager_.next(page_, [this]() -> Outcome<std::deque<Match>> {
    page_cursor_ = pager_.cursor();
    Outcome<QueryPage> page = read_query_page(*transport_, bucket_, options_, pager_, nullptr);
    if (!page) return page.error();
    if (options_.limit)
      *options_.limit -= std::min<std::uint64_t>(*options_.limit, page->matches.size());
    return std::move(page->matches);
  });
}

}  // namespace ouro::sdk
