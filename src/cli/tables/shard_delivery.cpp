#include "cli/tables/shard_delivery.hpp"

#include "cli/process.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::chrono::milliseconds stop_check_interval{50};

bool is_worth_retrying(const sdk::Failure& failure, const ShardDelivery::Position& at) {
  const bool oldest_moved = failure.code == "TrimmedDataAccessException" && at.next.empty();
  return is_transient(failure) || failure.code == "ExpiredIteratorException" || oldest_moved;
}

std::chrono::milliseconds idle_pause(unsigned empty_reads) {
  return std::min(delivery_backoff(empty_reads), std::chrono::milliseconds(1000));
}

}  // namespace

TableClient::Response open_shard(const TableClient& tables, const ShardDelivery::Position& at) {
  nlohmann::json request{{"StreamArn", at.stream}, {"ShardId", at.shard}};
  request["ShardIteratorType"] = at.next.empty() ? "TRIM_HORIZON" : "AT_SEQUENCE_NUMBER";
  if (!at.next.empty()) request["SequenceNumber"] = at.next;
  return tables.read_stream("GetShardIterator", request);
}

ShardDelivery::ShardDelivery(const DeliveryRoute& route, const sdk::Lock& lock,
                             HandlerState& handler, Position start)
    : route_(route),
      lock_(lock),
      handler_(handler),
      policy_(route.batch_size, route.retries),
      position_(std::move(start)),
      state_{.next = position_.next},
      thread_([this] { run(); }) {}

ShardDelivery::~ShardDelivery() {
  stop();
  thread_.join();
}

ShardDelivery::State ShardDelivery::take_state() {
  const std::lock_guard guard(mutex_);
  State state = state_;
  state_.delivered = false;
  state_.gave_up = false;
  return state;
}

void ShardDelivery::run() {
  const sdk::Outcome<bool> finished = deliver_pages();
  const std::lock_guard guard(mutex_);
  state_.running = false;
  state_.finished = finished && *finished;
  if (!finished) state_.failure = finished.error();
}

sdk::Outcome<bool> ShardDelivery::deliver_pages() try {
  bool closed = false;
  for (unsigned empty_reads = 0; may_continue();) {
    if (!closed && policy_.wants_records()) {
      const std::size_t held = policy_.pending().size();
      if (const TableClient::Response page = read_page()) {
        policy_.append(page->at("Records").get_ref<const nlohmann::json::array_t&>());
        iterator_ = page->value("NextShardIterator", "");
        closed = iterator_.empty();
        position_.next = page->value(iterator_position_member, position_.next);
        publish_progress(false);
      } else if (is_worth_retrying(page.error(), position_)) {
        say(fmt::format("warning: cannot read {}, retrying: {}", position_.shard,
                        page.error().message));
        iterator_.clear();
      } else {
        return page.error();
      }
      if (policy_.pending().size() > held) {
        empty_reads = 0;
        continue;
      }
    }
    if (!policy_.pending().empty())
      deliver();
    else if (!closed)
      pause(idle_pause(empty_reads++));
    if (closed && policy_.pending().empty()) return true;
  }
  return false;
} catch (const nlohmann::json::exception& error) {
  return table_failure("bad_response", fmt::format("cannot parse the stream: {}", error.what()));
}

TableClient::Response ShardDelivery::read_page() {
  if (iterator_.empty()) {
    const TableClient::Response response = open_shard(route_.tables, position_);
    if (!response) return response.error();
    iterator_ = response->at("ShardIterator").get<std::string>();
  }
  return route_.tables.read_stream("GetRecords",
                                   {{"ShardIterator", iterator_}, {"Limit", route_.batch_size}});
}

void ShardDelivery::deliver() {
  const auto attempt = invoke(policy_.next(health(), std::chrono::steady_clock::now()));
  if (!attempt) return;
  const HandlerOutcome& outcome = attempt->outcome;
  if (outcome.failure != HandlerFailure::none)
    say(fmt::format("warning: the handler failed at record {} of {}: {}",
                    sequence_number_of(policy_.pending()[attempt->request.first + outcome.handled]),
                    position_.shard, outcome.problem));
  const DeliveryPolicy::Verdict verdict = policy_.record(*attempt);
  const bool stored =
      verdict.dead_letter && store_dead_letter(policy_.pending().first(1), outcome.problem);
  if (stored) policy_.skip();
  if (stored || outcome.handled > 0)
    publish_progress(true);
  else
    pause(verdict.pause);
}

std::optional<DeliveryPolicy::Attempt> ShardDelivery::invoke(
    const DeliveryPolicy::Request& chosen) {
  using Clock = std::chrono::steady_clock;
  std::unique_lock turn(handler_.exclusive, std::defer_lock);
  if (chosen.exclusive) {
    turn.lock();
    connection_ = net::HttpClient();  // a stale connection must not count against the record
  }
  const std::optional<sdk::Limiter::Permit> permit =
      route_.requests->acquire(Clock::now() + std::chrono::hours(1));
  if (!permit || !may_continue()) return std::nullopt;
  const StreamRecords records = policy_.pending().subspan(chosen.first, chosen.count);
  net::HttpClientRequest request = route_.handler;
  request.cancelled = [this] { return !lock_.held(); };
  request.body = lambda_event(records, position_.stream);
  DeliveryPolicy::Attempt attempt{.request = chosen, .health = health()};
  const DeliveryTime sent = Clock::now();
  attempt.outcome = handler_outcome(connection_.send(request), records);
  attempt.ended = Clock::now();
  const std::lock_guard guard(handler_.mutex);
  handler_.health.note(attempt.outcome, sent, attempt.ended);
  return attempt;
}

HandlerHealth ShardDelivery::health() const {
  const std::lock_guard guard(handler_.mutex);
  return handler_.health;
}

bool ShardDelivery::store_dead_letter(StreamRecords record, const std::string& error) {
  const std::string key = route_.dead_letter_prefix + sequence_number_of(record.front());
  const std::vector<std::string> parts =
      dead_letter_parts(lambda_event(record, position_.stream), error);
  // The TTL of zero overrides one that the bucket may have.
  const sdk::WriteOptions options{.content_type = parts.size() == 1 ? "application/json" : "",
                                  .ttl = std::chrono::seconds(0)};
  // The first part goes last, so a letter that has it is complete.
  for (std::size_t part = parts.size(); part-- > 0;) {
    const sdk::Outcome<sdk::Written> written = lock_.fenced().put(
        part == 0 ? key : fmt::format("{}.{:02}", key, part), parts[part], options);
    if (written) continue;
    say(fmt::format("warning: cannot store the dead letter {}, so its shard waits: {}", key,
                    written.error().message));
    return false;
  }
  say("warning: stored the dead letter " + key);
  const std::lock_guard guard(mutex_);
  state_.gave_up = true;
  return true;
}

void ShardDelivery::publish_progress(bool delivered) {
  const StreamRecords pending = policy_.pending();
  const auto now = std::chrono::system_clock::now();
  const std::lock_guard guard(mutex_);
  state_.next = pending.empty() ? position_.next : sequence_number_of(pending.front());
  if (delivered) state_.delivered = true;
  if (!pending.empty()) {
    const nlohmann::json& created =
        pending.front().at("dynamodb").at("ApproximateCreationDateTime");
    state_.watermark =
        std::min(now, std::chrono::system_clock::from_time_t(created.get<std::time_t>()));
  } else if (!delivered) {  // only an empty page shows that no older record awaits delivery
    state_.watermark = now;
  }
}

void ShardDelivery::pause(std::chrono::milliseconds time) const {
  for (; time.count() > 0 && may_continue(); time -= stop_check_interval)
    pause_for(stop_check_interval);
}

}  // namespace ouro::cli
