// Lists of a bucket's keys, and keys that the server makes.
#include "api/data/new_key.hpp"
#include "api/data/scan_json.hpp"
#include "api/data/scan_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "runtime/clock.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include "api/data/kv_fields.hpp"
#include "api/http/digest.hpp"
#include "api/http/location.hpp"

namespace ouro::api {
namespace {

/// How long a list that found a node overloaded waits before it looks again.
constexpr Duration try_again = std::chrono::milliseconds(100);

/// What is missing was said by the lister; here, what the client may do.
Problem problem_with_list(const kv::Failure& failure) {
  Problem problem = problem_of(failure);
  if (failure.code == kv::FailureCode::quorum_not_met)
    problem.detail += ". Use partial=1 to list the available keys, or retry when the nodes are up";
  return problem;
}

/// Lines, a page of them at a time: the next is read when the client has taken the last.
class Lines final : public HttpBodySource {
 public:
  /// `left`: how many items there may be; nothing: all there are.
  Lines(kv::Lister& lister, Clock& clock, const Unsent& unsent, kv::List list,
        std::optional<std::size_t> left)
      : lister_(lister),
        clock_(clock),
        unsent_(unsent),
        time_(list.deadline - clock.now()),
        list_(std::move(list)),
        left_(left) {}

  /// Reads the first page: a list that cannot begin is told as any other failure.
  Task<std::optional<kv::Failure>> begin() { return read(ready_); }

  Task<Result<SharedBytes>> next() override {
    std::string lines = std::exchange(ready_, std::string());
    while (lines.empty() && !ended_) {
      // The client sees a body that was cut off, behind a line that says why.
      if (broken_) co_return Error{ErrorCode::io, broken_->detail};
      broken_ = co_await read_patiently(lines);
      if (broken_) lines = problem_line(problem_with_list(*broken_), list_.cursor);
    }
    SharedBytes piece(std::move(lines));
    co_return unsent_.count(std::move(piece));
  }

  /// At shutdown the list continues. If it outlasts the drain time the server aborts the response,
  /// whereas ending here would pass a part of the list off as all of it.
  void stop(HttpStop reason) override { ended_ = ended_ || reason == HttpStop::client_gone; }

 private:
  /// The client has a part of the list by now, and would lose more by its end than by waiting.
  Task<std::optional<kv::Failure>> read_patiently(std::string& lines) {
    const Instant until = clock_.now() + time_;
    std::optional<kv::Failure> failure = co_await read(lines);
    while (failure && failure->code == kv::FailureCode::overloaded && !ended_ &&
           clock_.now() < until) {
      co_await sleep_until(clock_, clock_.now() + try_again);
      if (!unsent_.full()) failure = co_await read(lines);
    }
    co_return failure;
  }

  Task<std::optional<kv::Failure>> read(std::string& lines) {
    kv::List page = list_;
    page.deadline = clock_.now() + time_;
    if (left_) page.limit = std::min(*left_, page.limit);
    const kv::Outcome<kv::Listing> listing = co_await lister_.list(std::move(page));
    if (!listing) co_return listing.error();
    lines = listing_lines(*listing, list_.values);
    if (unsent_.refuses(lines)) {
      lines.clear();
      co_return too_much_unsent();
    }
    if (listing->partial) lines += partial_line();
    if (left_) *left_ -= listing->items.size();
    ended_ = ended_ || !listing->more || left_ == 0u;
    if (listing->more && left_ == 0u) lines += more_line(listing->cursor);
    list_.cursor = listing->cursor;
    co_return std::nullopt;
  }

  kv::Lister& lister_;
  Clock& clock_;
  Unsent unsent_;
  Duration time_;  // for each page
  kv::List list_;
  std::optional<std::size_t> left_;
  std::string ready_;                  // that next() has not given yet
  std::optional<kv::Failure> broken_;  // why there are no more
  bool ended_ = false;
};

std::optional<Problem> authorize_list(const Call& call, const kv::List& list) {
  auto denied = check_range(call, Verb::list, list.bucket, list.prefix, list.start, list.end);
  if (denied || !list.values) return denied;
  return check_range(call, Verb::read, list.bucket, list.prefix, list.start, list.end);
}

bool has_limit(const Query& query) {
  return std::ranges::any_of(query, [](const auto& each) { return each.first == "limit"; });
}

}  // namespace

Task<HttpResponse> list_keys(Call call) {
  const Checked<bool> snapshot = wants_snapshot(call);
  if (!snapshot) co_return problem_response(snapshot.error(), call.asked);
  if (*snapshot || is_strong_bucket(call.services, call.name.bucket))
    co_return co_await list_strong_keys(std::move(call));
  Checked<kv::List> list = read_list(call);
  if (!list) co_return problem_response(list.error(), call.asked);
  if (auto denied = authorize_list(call, *list)) co_return problem_response(*denied, call.asked);
  const Services& with = call.services;
  if (wants_lines(call.request.head)) {
    HttpResponse response = new_response(200, call.asked);
    response.set("Content-Type", "application/x-ndjson");
    vary_by_accept(response);
    const std::optional<std::size_t> left =
        has_limit(call.query) ? std::optional(list->limit) : std::nullopt;
    if (call.asked.method == HttpMethod::head) co_return response;
    const auto lines =
        std::make_shared<Lines>(with.lister, with.clock, call.unsent, *std::move(list), left);
    const std::optional<kv::Failure> failure = co_await lines->begin();
    if (failure) co_return problem_response(problem_with_list(*failure), call.asked);
    response.stream = lines;
    co_return response;
  }
  const bool values = list->values;
  const kv::Outcome<kv::Listing> listing = co_await with.lister.list(*std::move(list));
  if (!listing) co_return problem_response(problem_with_list(listing.error()), call.asked);
  HttpResponse response = json_response(call.asked, listing_json(*listing, values));
  vary_by_accept(response);
  call.unsent.count(response, call.asked);
  co_return response;
}

Task<HttpResponse> add_value(Call call) {
  const Checked<KvFields> fields = read_fields(call.request.head);
  if (!fields) co_return problem_response(fields.error(), call.asked);
  if (fields->idempotency_key.empty()) {
    call.name.key = new_key(call.services.clock.wall(), call.services.random);
  } else {
    // A retry must reach the key of the first attempt, which is where its receipt is.
    SharedBytes name(call.name.bucket + "/" + std::string(fields->idempotency_key));
    const std::string digest = co_await sha256(std::move(name));
    call.name.key = key_from_digest(digest);
  }
  const std::string place =
      location_for(call.request.head, "/v1/kv/" + call.name.bucket + "/" + call.name.key);
  HttpResponse response = co_await put_value(std::move(call));
  if (response.status < 300) {
    response.status = 201;  // also for a retry, which finds the key there
    response.set("Location", place);
  }
  co_return response;
}

}  // namespace ouro::api
