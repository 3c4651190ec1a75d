// Lists and snapshot lists of a strong bucket, as pages or as one stream of lines.
#include "api/data/scan_json.hpp"
#include "api/data/scan_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::api {
namespace {

/// Reads the next page when the client has taken the last.
class StrongLines final : public HttpBodySource {
 public:
  StrongLines(const Call& call, const strong::Target& target, strong::List list)
      : service_(*call.services.strong),
        clock_(call.services.clock),
        unsent_(call.unsent),
        bucket_(target.bucket),
        page_time_(target.deadline - call.request.received),
        list_(std::move(list)),
        limited_(query_value(call, "limit") != nullptr) {}

  /// Reads one page into the buffer.
  Task<std::optional<Problem>> fill() {
    strong::Target target{bucket_, clock_.now() + page_time_};
    const strong::Outcome<strong::Listing> page = co_await service_.list(std::move(target), list_);
    if (!page) co_return problem_of(page.error());
    std::string lines = strong_listing_lines(*page, list_, clock_.wall());
    if (unsent_.refuses(lines)) co_return problem_of(too_much_unsent());
    buffer_ = std::move(lines);
    list_.cursor = page->cursor;
    if (limited_) list_.limit -= std::min(list_.limit, page->items.size());
    ended_ = ended_ || !page->more || list_.limit == 0;
    if (page->more && list_.limit == 0) buffer_ += more_line(page->cursor);
    co_return std::nullopt;
  }

  Task<Result<SharedBytes>> next() override {
    while (buffer_.empty() && !ended_) {
      // The client gets a line that says why, and then a body that is cut off.
      if (failure_) co_return Error{ErrorCode::io, failure_->detail};
      failure_ = co_await fill();
      if (failure_) buffer_ = problem_line(*failure_, list_.cursor);
    }
    SharedBytes piece(std::exchange(buffer_, std::string()));
    co_return unsent_.count(std::move(piece));
  }

  /// Continues at shutdown, since ending would pass a part of the list off as all of it.
  void stop(HttpStop reason) override { ended_ = ended_ || reason == HttpStop::client_gone; }

 private:
  strong::Service& service_;
  const Clock& clock_;
  Unsent unsent_;
  std::string bucket_;
  Duration page_time_;
  strong::List list_;
  bool limited_;  // list_.limit counts down the items of the whole stream
  std::string buffer_;
  std::optional<Problem> failure_;
  bool ended_ = false;
};

Checked<strong::List> read_strong_list(const Call& call) {
  const Checked<kv::List> read = read_list(call);
  if (!read) return read.error();
  const Checked<bool> snapshot = wants_snapshot(call);
  if (!snapshot) return snapshot.error();
  auto denied = check_range(call, Verb::list, read->bucket, read->prefix, read->start, read->end);
  // A snapshot shows the metadata of values.
  if (!denied && (read->values || *snapshot))
    denied = check_range(call, Verb::read, read->bucket, read->prefix, read->start, read->end);
  if (denied) return *std::move(denied);
  return strong::List{read->prefix, read->start, read->end,   read->limit,
                      read->values, *snapshot,   read->cursor};
}

}  // namespace

Task<HttpResponse> list_strong_keys(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const Checked<strong::List> list = read_strong_list(call);
  if (!list) co_return problem_response(list.error(), call.asked);
  if (wants_lines(call.request.head)) {
    HttpResponse response = new_response(200, call.asked);
    response.set("Content-Type", "application/x-ndjson");
    vary_by_accept(response);
    if (call.asked.method == HttpMethod::head) co_return response;
    const auto lines = std::make_shared<StrongLines>(call, *target, *list);
    const std::optional<Problem> problem = co_await lines->fill();
    if (problem) co_return problem_response(*problem, call.asked);
    response.stream = lines;
    co_return response;
  }
  const strong::Outcome<strong::Listing> page = co_await call.services.strong->list(*target, *list);
  if (!page) co_return failure_response(page.error(), call.asked);
  HttpResponse response =
      json_response(call.asked, strong_listing_json(*page, *list, call.services.clock.wall()));
  vary_by_accept(response);
  call.unsent.count(response, call.asked);
  co_return response;
}

}  // namespace ouro::api
