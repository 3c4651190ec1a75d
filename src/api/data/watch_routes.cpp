// Following the changes of a bucket: as server-sent events, or by long polls.
#include "api/data/watch_json.hpp"
#include "api/data/watch_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration heartbeat = 15s;
// A cursor of a large ring has kilobytes: not after every change.
constexpr Duration cursor_interval = 1s;
constexpr Duration cursor_timeout = 2s;

/// The events, made as fast as the client takes them.
class EventStream final : public HttpBodySource {
 public:
  EventStream(std::unique_ptr<kv::Feed> feed, const Clock& clock)
      : feed_(std::move(feed)), clock_(clock) {}

  Task<Result<SharedBytes>> next() override {
    if (said_all_) co_return SharedBytes();
    // At first without waiting, so that the client has a cursor from the beginning.
    const bool waits = cursor_told_ && !ended_;
    const Instant until = clock_.now() + (waits ? heartbeat : Duration{});
    const kv::Changes changes = co_await feed_->next(until);
    std::string text = changes_events(changes);
    ended_ = ended_ || !changes.ended.empty();
    moved_ = moved_ || !text.empty();
    if (cursor_is_due()) {
      const kv::Outcome<std::string> cursor = co_await feed_->cursor(clock_.now() + cursor_timeout);
      if (cursor) text += cursor_event(*cursor);
      cursor_told_ = clock_.now();
      moved_ = !cursor;  // the client's last cursor stays valid until the next attempt
    }
    said_all_ = ended_;
    if (text.empty()) text = ": still here\n\n";
    co_return SharedBytes(std::move(text));
  }

  void stop(HttpStop) override {
    ended_ = true;
    feed_->wake();
  }

 private:
  bool cursor_is_due() const {
    return ended_ || !cursor_told_ || (moved_ && clock_.now() - *cursor_told_ >= cursor_interval);
  }

  std::unique_ptr<kv::Feed> feed_;
  const Clock& clock_;
  std::optional<Instant> cursor_told_;
  bool moved_ = false;  // since the cursor was told
  bool ended_ = false;  // only last words are left
  bool said_all_ = false;
};

}  // namespace

Task<HttpResponse> watch_bucket(Call call) {
  if (is_strong_bucket(call.services, call.name.bucket))
    co_return co_await watch_strong_bucket(std::move(call));
  Checked<WatchTerms> terms = read_watch(call);
  if (!terms) co_return problem_response(terms.error(), call.asked);
  if (auto denied = check_range(call, Verb::watch, terms->watch.bucket, terms->watch.prefix))
    co_return problem_response(*denied, call.asked);
  const Services& with = call.services;
  kv::Outcome<std::unique_ptr<kv::Feed>> feed =
      co_await with.watcher.watch(std::move(terms->watch));
  if (!feed) co_return problem_response(problem_of(feed.error()), call.asked);
  if (terms->long_poll) {
    const std::stop_callback wake(with.shutdown, [&feed] { (*feed)->wake(); });
    const AccessWatch access(call, [&feed] { (*feed)->wake(); });
    const kv::Changes changes = co_await (*feed)->next(with.clock.now() + terms->timeout);
    if (auto lost = access.problem()) co_return problem_response(*lost, call.asked);
    const kv::Outcome<std::string> cursor =
        co_await (*feed)->cursor(with.clock.now() + cursor_timeout);
    if (!cursor) co_return problem_response(problem_of(cursor.error()), call.asked);
    co_return json_response(call.asked, changes_json(changes, *cursor));
  }
  HttpResponse response = new_response(200, call.asked);
  response.set("Content-Type", "text/event-stream");
  response.set("X-Accel-Buffering", "no");  // or nginx would hold events back
  if (call.asked.method != HttpMethod::head)
    response.stream = std::make_shared<EventStream>(std::move(*feed), with.clock);
  co_return response;
}

}  // namespace ouro::api
