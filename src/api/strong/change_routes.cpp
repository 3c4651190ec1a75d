// Watches of a strong bucket, as server-sent events or long polls.
#include "api/data/watch_json.hpp"
#include "api/data/watch_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace ouro::api {
namespace {

using StrongChanges = strong::Outcome<std::vector<strong::Change>>;

class StrongEvents final : public HttpBodySource {
 public:
  StrongEvents(std::unique_ptr<strong::Feed> feed, const Clock& clock)
      : feed_(std::move(feed)), clock_(clock) {}

  Task<Result<SharedBytes>> next() override {
    if (finished_) co_return SharedBytes();
    std::string text;
    if (cursor_sent_ && !stopped_) {
      const StrongChanges changes = co_await feed_->next(clock_.now() + idle_interval);
      if (!changes) {
        finished_ = true;
        kv::Changes last;
        last.ended = changes.error().detail;
        co_return SharedBytes(changes_events(last));
      }
      text = strong_change_events(*changes);
    }
    finished_ = stopped_;
    // A cursor event also keeps an idle connection, and the client's cursor, from expiring.
    if (text.empty() || stopped_ || clock_.now() - *cursor_sent_ >= cursor_event_interval) {
      text += cursor_event(feed_->cursor());
      cursor_sent_ = clock_.now();
    }
    co_return SharedBytes(std::move(text));
  }

  void stop(HttpStop) override {
    stopped_ = true;
    feed_->wake();
  }

 private:
  static constexpr Duration idle_interval = std::chrono::seconds(15);
  static constexpr Duration cursor_event_interval = std::chrono::seconds(1);

  std::unique_ptr<strong::Feed> feed_;
  const Clock& clock_;
  std::optional<Instant> cursor_sent_;
  bool stopped_ = false;
  bool finished_ = false;
};

Task<HttpResponse> poll_strong_changes(const Call& call, strong::Feed& feed, Duration timeout) {
  const std::stop_callback on_shutdown(call.services.shutdown, [&feed] { feed.wake(); });
  const AccessWatch access(call, [&feed] { feed.wake(); });
  const StrongChanges changes = co_await feed.next(call.services.clock.now() + timeout);
  if (const auto lost = access.problem()) co_return problem_response(*lost, call.asked);
  if (changes)
    co_return json_response(call.asked, strong_changes_json(*changes, feed.cursor(), ""));
  if (changes.error().code != strong::FailureCode::not_strong)
    co_return failure_response(changes.error(), call.asked);
  co_return json_response(call.asked,
                          strong_changes_json({}, feed.cursor(), changes.error().detail));
}

}  // namespace

Task<HttpResponse> watch_strong_bucket(Call call) {
  const Checked<WatchTerms> terms = read_watch(call);
  if (!terms) co_return problem_response(terms.error(), call.asked);
  const kv::Watch& watch = terms->watch;
  if (const auto denied = check_range(call, Verb::watch, watch.bucket, watch.prefix))
    co_return problem_response(*denied, call.asked);
  strong::Target target{watch.bucket, watch.deadline};
  std::string since = watch.since.empty() ? "now" : watch.since;
  strong::Outcome<std::unique_ptr<strong::Feed>> feed =
      co_await call.services.strong->watch(std::move(target), watch.prefix, std::move(since));
  if (!feed) co_return failure_response(feed.error(), call.asked);
  if (terms->long_poll) co_return co_await poll_strong_changes(call, **feed, terms->timeout);
  HttpResponse response = new_response(200, call.asked);
  response.set("Content-Type", "text/event-stream");
  response.set("X-Accel-Buffering", "no");  // or nginx would hold events back
  if (call.asked.method != HttpMethod::head)
    response.stream = std::make_shared<StrongEvents>(std::move(*feed), call.services.clock);
  co_return response;
}

}  // namespace ouro::api
