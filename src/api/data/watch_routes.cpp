// Following the changes of a bucket: as server-sent events, or by long polls.
#include "api/data/change_source.hpp"
#include "api/data/watch_json.hpp"
#include "api/data/watch_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/event_source.hpp"
#include "api/http/reservation.hpp"
#include "api/http/routes.hpp"
#include "api/usage/account.hpp"
#include "base/work_class.hpp"
#include "runtime/coroutine.hpp"
#include "security/authenticator.hpp"
#include "strong/request.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration heartbeat = 15s;
constexpr Duration resolved_interval = 1s;
// A cursor of a large ring has kilobytes: not after every change.
constexpr Duration cursor_interval = 1s;
constexpr Duration unsent_wait_max = 5s;
constexpr Duration unsent_check_interval = 20ms;

ReadDemand catch_up_demand(std::string_view bucket) {
  return {ReadDemand::Kind::watch,   bucket, 1, strong::listing_bytes_max,
          strong::listing_bytes_max, false};
}

/// A watch of a strong bucket reads its first values while it opens. The reservation ends then,
/// because the watch may be idle for long.
Task<OpenedChanges> reserved_shard_changes(const Services& services, kv::Watch watch) {
  const bool reads = (watch.values || watch.old) && !watch.since.empty() && watch.since != "now";
  Reservation memory(services.read_budget, reads ? catch_up_demand(watch.bucket) : ReadDemand());
  if (!memory.granted()) co_await memory.wait(watch.deadline);
  if (!memory.granted()) co_return problem_of(too_much_unsent());
  OpenedChanges source = co_await shard_changes(services, std::move(watch));
  memory.hold(sizeof source);
  co_return source;
}

/// Returns whether the values are large. Later watches then reserve for that size.
bool report_large_values(const ChangeBatch& changes, ReadBudget& budget, std::string_view bucket) {
  std::size_t bytes = 0;
  for (const WatchEvent& event : changes.events) {
    for (const kv::FoundValue& each : event.state.values) bytes += each.value.size();
    if (event.state.old) bytes += event.state.old->value.size();
  }
  if (bytes <= Unsent::small) return false;
  report_read_size(budget, catch_up_demand(bucket), bytes);
  return true;
}

/// Watches share a value, but each makes its own JSON of it, and one write wakes them all. They
/// take turns within the limit on unsent responses. False if there is no room in time.
Task<bool> await_unsent_room(const Unsent& unsent, Clock& clock) {
  const Instant deadline = clock.now() + unsent_wait_max;
  while (unsent.full() && clock.now() < deadline)
    co_await sleep_until(clock, clock.now() + unsent_check_interval);
  co_return !unsent.full();
}

/// The events, made as fast as the client takes them.
class EventStream final : public HttpBodySource {
 public:
  /// With `resync`, the stream begins with that event.
  EventStream(std::unique_ptr<ChangeSource> source, const Call& call, bool resync)
      : source_(std::move(source)),
        clock_(call.services.clock),
        unsent_(call.unsent),
        budget_(call.services.read_budget),
        bucket_(call.name.bucket),
        asked_(call.asked),
        work_class_(work_class_of(call.request.head)),
        resync_(resync) {}

  Task<Result<SharedBytes>> next() override {
    if (said_all_) co_return SharedBytes();
    current_work_class = work_class_;
    // Waiting before the read holds no values. The next ones may be small, so it never fails.
    if (was_large_ && !ended_) static_cast<void>(co_await await_unsent_room(unsent_, clock_));
    const Duration longest = source_->style().resolves ? resolved_interval : heartbeat;
    // At first without waiting, so that the client has a cursor from the beginning.
    const Duration wait = cursor_told_ && !ended_ ? longest : Duration{};
    ChangeBatch changes = co_await source_->next(wait);
    if (std::exchange(resync_, false)) changes.resync = true;
    ended_ = ended_ || !changes.ended.empty() || changes.problem;
    moved_ = moved_ || !changes.events.empty() || changes.resync;
    const bool is_last = ended_;  // a stop() from here on still gets its final cursor
    std::string cursor_text;
    if (cursor_is_due(changes)) {
      const Checked<std::string> cursor = co_await source_->cursor();
      if (cursor) cursor_text = cursor_event(*cursor);
      cursor_told_ = clock_.now();
      moved_ = !cursor;  // the client's last cursor stays valid until the next attempt
    }
    const bool large = report_large_values(changes, *budget_, bucket_);
    was_large_ = large;
    if (large) said_all_ = !co_await await_unsent_room(unsent_, clock_);
    // Without the cursor, which is past these events.
    if (said_all_) co_return SharedBytes(error_event(problem_of(too_much_unsent()), asked_));
    std::string text = changes_events(changes) + cursor_text;
    if (changes.problem && changes.ended.empty()) text += error_event(*changes.problem, asked_);
    said_all_ = is_last;
    const bool idle = wait == heartbeat && changes.events.empty() && !is_last;
    if (idle || text.empty()) text += ": still here\n\n";
    SharedBytes piece(std::move(text));
    co_return large ? unsent_.count(std::move(piece)) : piece;
  }

  void stop(HttpStop) override {
    ended_ = true;
    source_->wake();
  }

 private:
  bool cursor_is_due(const ChangeBatch& changes) const {
    if (!changes.ended.empty()) return source_->style().cursor_after_end;
    // An idle stream's cursor is a heartbeat that pages can see, and replaces one that would
    // expire.
    if (ended_ || !cursor_told_ || changes.events.empty() || changes.listed) return true;
    return moved_ && clock_.now() - *cursor_told_ >= cursor_interval;
  }

  std::unique_ptr<ChangeSource> source_;
  Clock& clock_;
  const Unsent unsent_;
  const std::shared_ptr<ReadBudget> budget_;
  const std::string bucket_;
  const Asked asked_;
  const WorkClass work_class_;
  bool resync_;
  std::optional<Instant> cursor_told_;
  bool moved_ = false;  // since the cursor was told
  bool ended_ = false;  // only last words are left
  bool said_all_ = false;
  bool was_large_ = false;  // the last batch
};

Task<HttpResponse> long_poll(const Call& call, ChangeSource& source, Duration timeout) {
  const std::stop_callback on_shutdown(call.services.shutdown, [&source] { source.wake(); });
  const std::stop_callback on_hangup(call.request.client_gone, [&source] { source.wake(); });
  const AccessWatch access(call, [&source] { source.wake(); });
  const ChangeBatch changes = co_await source.next(timeout);
  if (auto lost = access.problem()) co_return problem_response(*lost, call.asked);
  // Changes go first. If the problem lasts, the client's next request meets it.
  if (changes.problem && changes.events.empty() && !changes.resync && !changes.listed)
    co_return problem_response(*changes.problem, call.asked);
  const Checked<std::string> cursor = co_await source.cursor();
  if (!cursor) co_return problem_response(cursor.error(), call.asked);
  const bool large = report_large_values(changes, *call.services.read_budget, call.name.bucket);
  if (large) {
    const bool has_room = co_await await_unsent_room(call.unsent, call.services.clock);
    if (!has_room) co_return problem_response(problem_of(too_much_unsent()), call.asked);
    if (auto lost = access.problem()) co_return problem_response(*lost, call.asked);
  }
  HttpResponse response = json_response(call.asked, changes_json(changes, *cursor));
  if (large) response.body = call.unsent.count(std::move(response.body));
  co_return response;
}

bool may_read_history(const Call& call, const kv::Watch& watch) {
  const security::Principal* const principal = call.caller.principal();
  return principal == nullptr ||
         principal->grants->allows_range(Verb::history, watch.bucket, {watch.prefix, {}, {}});
}

std::optional<Problem> check_watch(const Call& call, const kv::Watch& watch,
                                   const BucketKind& kind) {
  if (auto denied = check_range(call, Verb::watch, watch.bucket, watch.prefix)) return denied;
  // The events of a set name its members, which are its content.
  if (watch.values || watch.old || kind.type == cluster::BucketType::set)
    if (auto denied = check_range(call, Verb::read, watch.bucket, watch.prefix)) return denied;
  if (!watch.old && !watch.since_time) return std::nullopt;
  if (auto denied = check_range(call, Verb::history, watch.bucket, watch.prefix)) return denied;
  if (kind.is_strong) return std::nullopt;
  return Problem(400, "bad_parameter",
                 "old=1 and a time as since apply only to buckets with conflict=strong");
}

}  // namespace

Task<HttpResponse> watch_bucket(Call call) {
  Checked<WatchTerms> terms = read_watch(call);
  if (!terms) co_return problem_response(terms.error(), call.asked);
  const BucketKind kind = bucket_kind(call.services, call.name.bucket);
  if (auto problem = check_watch(call, terms->watch, kind))
    co_return problem_response(*problem, call.asked);
  terms->watch.recent_only = !may_read_history(call, terms->watch);
  const auto open = kind.is_strong ? reserved_shard_changes : replica_changes;
  OpenedChanges source = co_await open(call.services, terms->watch);
  // An EventSource can neither see a 410 nor drop its cursor.
  const bool resync = !source && source.error().code == "cursor_too_old" && !terms->long_poll &&
                      is_event_source(call.request.head);
  if (resync) {
    terms->watch.since = "now";
    terms->watch.since_time.reset();
    source = co_await open(call.services, std::move(terms->watch));
  }
  if (!source) co_return problem_response(source.error(), call.asked);
  if (terms->long_poll) co_return co_await long_poll(call, **source, terms->timeout);
  HttpResponse response = new_response(200, call.asked);
  response.set("Content-Type", "text/event-stream");
  response.set("X-Accel-Buffering", "no");  // or nginx would hold events back
  if (call.asked.method != HttpMethod::head)
    response.stream = std::make_shared<EventStream>(std::move(*source), call, resync);
  co_return response;
}

}  // namespace ouro::api
