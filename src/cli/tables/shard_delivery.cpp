#include "cli/tables/shard_delivery.hpp"

#include "cli/process.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::chrono::milliseconds delivery_pause_min{50};
constexpr std::chrono::seconds idle_pause_max{1};
constexpr std::chrono::seconds retry_pause_max{10};

}  // namespace

TableClient::Response open_shard(const TableClient& tables, const ShardDelivery::Position& at) {
  nlohmann::json request{{"StreamArn", at.stream}, {"ShardId", at.shard}};
  request["ShardIteratorType"] = at.next.empty() ? "TRIM_HORIZON" : "AT_SEQUENCE_NUMBER";
  if (!at.next.empty()) request["SequenceNumber"] = at.next;
  return tables.read_stream("GetShardIterator", request);
}

ShardDelivery::ShardDelivery(const DeliveryRoute& route, const sdk::Lock& lock, Position start)
    : route_(route),
      lock_(lock),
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
  for (unsigned empty_reads = 0; may_continue();) {
    const TableClient::Response page = read_page();
    if (!page) {
      const sdk::Failure failure = page.error();
      const bool oldest_moved =
          failure.code == "TrimmedDataAccessException" && position_.next.empty();
      if (!is_transient(failure) && failure.code != "ExpiredIteratorException" && !oldest_moved)
        return failure;
      say(fmt::format("warning: cannot read {}, retrying: {}", position_.shard, failure.message));
      iterator_.clear();
      pause(empty_reads++, idle_pause_max);
      continue;
    }
    const auto& records = page->at("Records").get_ref<const nlohmann::json::array_t&>();
    if (!deliver(records)) break;
    iterator_ = page->value("NextShardIterator", "");
    if (iterator_.empty()) return true;
    advance(page->value(iterator_position_member, position_.next), !records.empty());
    if (records.empty())
      pause(empty_reads++, idle_pause_max);
    else
      empty_reads = 0;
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

bool ShardDelivery::deliver(StreamRecords records) {
  set_watermark(records);
  if (records.empty()) return true;
  advance(sequence_number_of(records.front()), false);
  for (unsigned failures = 0, rejections = 0;; pause(failures++, retry_pause_max)) {
    const std::optional<HandlerOutcome> outcome = invoke(records);
    if (!outcome) return false;
    std::size_t passed = outcome->handled;
    if (passed == records.size()) return true;
    say(fmt::format("warning: the handler failed at record {} of {}: {}",
                    sequence_number_of(records[passed]), position_.shard, outcome->problem));
    if (outcome->unavailable) continue;
    if (records.size() == 1) {
      const bool gives_up = route_.retries && ++rejections > *route_.retries;
      if (gives_up && store_dead_letter(records, outcome->problem)) return true;
      continue;
    }
    if (passed == 0) {
      passed = records.size() / 2;
      if (!deliver(records.first(passed))) return false;
    }
    records = records.subspan(passed);
    advance(sequence_number_of(records.front()), true);
    set_watermark(records);
    failures = 0;
  }
}

std::optional<HandlerOutcome> ShardDelivery::invoke(StreamRecords records) {
  while (may_continue()) {
    const std::optional<sdk::Limiter::Permit> permit =
        route_.requests->acquire(std::chrono::steady_clock::now() + std::chrono::hours(1));
    if (!permit || !may_continue()) continue;
    net::HttpClientRequest request = route_.handler;
    request.cancelled = [this] { return !lock_.held(); };
    request.body = lambda_event(records, position_.stream);
    const bool reused = connection_.is_connected();
    return handler_outcome(connection_.send(request), records, reused);
  }
  return std::nullopt;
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
  return true;
}

void ShardDelivery::set_watermark(StreamRecords pending) {
  auto time = std::chrono::system_clock::now();
  if (!pending.empty()) {
    const nlohmann::json& created =
        pending.front().at("dynamodb").at("ApproximateCreationDateTime");
    time = std::min(time, std::chrono::system_clock::from_time_t(created.get<std::time_t>()));
  }
  const std::lock_guard guard(mutex_);
  state_.watermark = time;
}

void ShardDelivery::advance(std::string next, bool delivered) {
  position_.next = std::move(next);
  const std::lock_guard guard(mutex_);
  state_.next = position_.next;
  if (delivered) state_.delivered = true;
}

void ShardDelivery::pause(unsigned repeats, std::chrono::milliseconds most) const {
  auto left = std::min(most, delivery_pause_min * (1 << std::min(repeats, 16U)));
  for (; left.count() > 0 && may_continue(); left -= delivery_pause_min)
    pause_for(delivery_pause_min);
}

}  // namespace ouro::cli
