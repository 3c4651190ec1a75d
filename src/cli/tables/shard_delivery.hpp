// Delivers the records of one stream shard to a trigger's handler, a batch at a time.
#pragma once

#include "cli/tables/delivery_policy.hpp"
#include "cli/tables/table_client.hpp"
#include "client/sdk/limiter.hpp"

#include <ouro/sdk/lock.hpp>

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace ouro::cli {

/// The member of GetShardIterator's and GetRecords' responses with the iterator's position. It lets
/// the checkpoint of a shard without records advance, which would otherwise expire.
constexpr const char* iterator_position_member = "OuroSequenceNumber";

/// The time before which no record awaits delivery. Absent: not known yet.
using Watermark = std::optional<std::chrono::system_clock::time_point>;

/// What the shards of a trigger share.
struct DeliveryRoute {
  TableClient tables;
  net::HttpClientRequest handler;
  unsigned batch_size = 0;
  /// Each request to the handler holds a permit.
  std::unique_ptr<sdk::Limiter> requests;
  /// Counted retries of a record before it becomes a dead letter. Absent: no limit.
  std::optional<unsigned> retries;
  std::string dead_letter_prefix;
};

/// What the shards of a trigger share while it holds its lock.
struct HandlerState {
  std::mutex exclusive;  ///< Held during a request that DeliveryPolicy marks as exclusive.
  std::mutex mutex;      ///< Guards `health`.
  HandlerHealth health;
};

/// Runs on a thread of its own until the shard ends, the lock is lost, reading fails for good, or
/// stop() is called. Thread-safe.
class ShardDelivery {
 public:
  struct Position {
    std::string stream, shard;
    std::string next;  ///< As in TriggerCheckpoint.
  };

  struct State {
    std::string next{};
    bool delivered = false;  ///< Any record, since the previous take_state().
    bool gave_up = false;    ///< It has stored a dead letter since then.
    bool finished = false;   ///< The shard is closed, and all its records are delivered.
    bool running = true;
    std::optional<sdk::Failure> failure{};
    Watermark watermark{};
  };

  /// `route`, `lock` and `handler` must outlive it.
  ShardDelivery(const DeliveryRoute& route, const sdk::Lock& lock, HandlerState& handler,
                Position start);
  ~ShardDelivery();
  ShardDelivery(const ShardDelivery&) = delete;
  ShardDelivery& operator=(const ShardDelivery&) = delete;

  /// The batch in flight still completes.
  void stop() { stopped_ = true; }
  State take_state();

 private:
  void run();
  /// True at the end of the shard.
  sdk::Outcome<bool> deliver_pages();
  TableClient::Response read_page();
  /// Sends one request, and does what the policy then asks for.
  void deliver();
  /// Nothing if it had to stop first.
  std::optional<DeliveryPolicy::Attempt> invoke(const DeliveryPolicy::Request& chosen);
  HandlerHealth health() const;
  /// `record` has one element. Logs the result.
  bool store_dead_letter(StreamRecords record, const std::string& error);
  /// Sets the position and the watermark of state_ to the oldest undelivered record.
  void publish_progress(bool delivered);
  bool may_continue() const { return !stopped_ && lock_.held(); }
  /// Ends early if it must stop.
  void pause(std::chrono::milliseconds time) const;

  const DeliveryRoute& route_;
  const sdk::Lock& lock_;
  HandlerState& handler_;
  DeliveryPolicy policy_;
  Position position_;     // of reading; the policy holds the undelivered records before it
  std::string iterator_;  // empty: a new one is needed
  net::HttpClient connection_;
  std::atomic<bool> stopped_ = false;
  std::mutex mutex_;  // guards state_
  State state_;
  std::thread thread_;  // last: it uses all of the above
};

/// GetShardIterator.
TableClient::Response open_shard(const TableClient& tables, const ShardDelivery::Position& at);

}  // namespace ouro::cli
