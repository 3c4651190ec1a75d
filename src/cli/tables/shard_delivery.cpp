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
    nlohmann::json request{{"StreamArn", position_.stream}, {"ShardId", position_.shard}};
    request["ShardIteratorType"] = position_.next.empty() ? "TRIM_HORIZON" : "AT_SEQUENCE_NUMBER";
    if (!position_.next.empty()) request["SequenceNumber"] = position_.next;
    const TableClient::Response response = route_.tables.read_stream("GetShardIterator", request);
    if (!response) return response.error();
    iterator_ = response->at("ShardIterator").get<std::string>();
  }
  return route_.tables.read_stream("GetRecords",
                                   {{"ShardIterator", iterator_}, {"Limit", route_.batch_size}});
}

bool ShardDelivery::deliver(StreamRecords records) {
  if (records.empty()) return true;
  advance(sequence_number_of(records.front()), false);
  net::HttpClientRequest request = route_.handler;
  request.cancelled = [this] { return !lock_.held(); };
  for (unsigned failures = 0; may_continue(); ++failures) {
    std::optional<sdk::Limiter::Permit> permit =
        route_.requests->acquire(std::chrono::steady_clock::now() + std::chrono::hours(1));
    if (!permit || !may_continue()) continue;
    request.body = lambda_event(records, position_.stream);
    const HandlerOutcome outcome = handler_outcome(connection_.send(request), records);
    permit.reset();
    if (outcome.handled == records.size()) return true;
    records = records.subspan(outcome.handled);
    advance(sequence_number_of(records.front()), outcome.handled > 0);
    say(fmt::format("warning: the handler failed at record {} of {}, retrying: {}", position_.next,
                    position_.shard, outcome.problem));
    if (outcome.handled > 0) failures = 0;
    pause(failures, retry_pause_max);
  }
  return false;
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
