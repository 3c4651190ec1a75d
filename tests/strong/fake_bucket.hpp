// The real state machines of a bucket's shards, connected by a network that a test controls.
#pragma once

#include "base/random.hpp"
#include "strong/model/messages.hpp"
#include "strong/model/plan.hpp"
#include "tests/strong/fake_term.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::strong::fake {

/// Holds the response once there is one.
using Awaited = std::shared_ptr<std::optional<ShardResponse>>;

class FakeBucket {
 public:
  struct Sent {
    unsigned shard = 0;
    ShardRequest request{};
  };

  explicit FakeBucket(unsigned shards, bool watch = false, Surroundings surroundings = {});
  FakeBucket(const FakeBucket&) = delete;
  FakeBucket& operator=(const FakeBucket&) = delete;

  /// A key of that shard; a different one for each `index`.
  std::string key_in(unsigned shard, unsigned index = 0) const;
  ShardFaults& faults(unsigned shard) { return faults_[shard]; }
  FakeTerm& leader(unsigned shard) { return *leaders_[shard]; }
  /// The number of applied rows of a kind.
  std::size_t count(unsigned shard, RowKind kind) const;
  /// Whether no shard has a prepare or a decision.
  bool quiescent() const;

  /// Places a child for every shard. Ticks record the splits that leaders report.
  void grow();
  /// Advances until all splits are reported. False if that takes a minute.
  bool grown();
  /// By which requests are routed. It learns from responses and reports.
  const KeyLayout& layout() const { return layout_; }

  /// Queues a request without taking a step.
  Awaited post(unsigned shard, const ShardRequest& request,
               Duration timeout = std::chrono::seconds(5));
  Awaited post(Txn txn);
  /// The same, followed by settle().
  Awaited start(unsigned shard, const ShardRequest& request);
  Awaited start(Txn txn);
  /// Like a client, repeats it for up to five seconds while it fails with no_leader.
  Awaited run(const Txn& txn);
  Awaited start_at_deposed(unsigned shard, const ShardRequest& request);
  /// The value of a key, "absent", the name of a failure, or "waiting".
  std::string read(const std::string& key);

  /// Takes one step of one leader or of the network: the first possible one, or a random one.
  /// False if there is none.
  bool step(Random* random = nullptr);
  void settle();
  /// Lets 50 ms pass, without taking steps.
  void tick();
  /// Ticks and settles repeatedly.
  void advance(Duration time);
  /// Time passes, but no leader notices.
  void skip(Duration time) { around.now += time; }

  /// The old leader goes on, unaware, until stop_deposed() or the next change.
  void depose(unsigned shard, std::size_t survivors);
  void stop_deposed(unsigned shard);
  /// Both at once.
  void change_leader(unsigned shard, std::size_t survivors = 0);
  /// All replicas of the shard lose their memory, and are down for `downtime`.
  void restart(unsigned shard, Duration downtime);
  /// Starts a new term from `rows`. If `followed`, its leader was a follower of the last one.
  void replace(unsigned shard, RowMap rows, bool followed = false);
  /// A forced recovery, in which shard `lost` starts empty.
  void recover(std::optional<unsigned> lost);
  /// One in which these shards start from the given rows.
  void recover_from(const std::map<unsigned, RowMap>& survivors);
  /// Loses a message, if there is one in the network.
  void lose(Random& random);

  /// Requests for which this is true stay in the network.
  std::function<bool(const Sent&)> delays;
  /// Every request that one shard has sent to another.
  std::vector<Sent> history;
  cluster::BucketProperties properties;
  Surroundings around;

 private:
  struct Exchange {
    Sent sent{};
    SharedBytes bytes{};
    Instant deadline{};
    const FakeTerm* from = nullptr;
    Respond done{};  // empty once it was called
    bool to_deposed = false;
  };
  struct InFlight {
    std::shared_ptr<Exchange> exchange;
    std::optional<Result<SharedBytes>> response;
  };

  void open(const FakeTerm* from, unsigned shard, SharedBytes bytes, Instant deadline,
            Respond done);
  void deliver(std::size_t index);
  static void finish(Exchange& exchange, Result<SharedBytes> response);

  KeyLayout layout_;
  Era era_ = 1;
  Era recovered_era_ = 0;
  std::deque<ShardFaults> faults_;
  std::vector<std::unique_ptr<FakeTerm>> terms_;
  std::vector<FakeTerm*> leaders_;
  std::vector<FakeTerm*> deposed_;
  std::deque<InFlight> network_;
  std::vector<std::shared_ptr<Exchange>> open_;
};

/// A predicate for FakeBucket::delays.
template <class Request>
std::function<bool(const FakeBucket::Sent&)> requests_to(unsigned shard) {
  return [shard](const FakeBucket::Sent& sent) {
    return sent.shard == shard && std::holds_alternative<Request>(sent.request);
  };
}

/// The last request of that type between shards. Throws if there is none.
template <class Request>
Request last_sent(const FakeBucket& bucket) {
  std::optional<Request> last;
  for (const FakeBucket::Sent& sent : bucket.history)
    if (const auto* const request = std::get_if<Request>(&sent.request)) last = *request;
  return last.value();
}

/// Throws unless the response has arrived and has that type.
template <class T>
T got(const Awaited& awaited) {
  return std::get<T>(awaited->value());
}

/// "waiting", "ok", "indeterminate", or the name of a definite failure.
std::string state_of(const Awaited& awaited);

Operation get_op(std::string key);
Operation put_op(std::string key, std::string value);
Operation add_op(std::string key, std::int64_t by);
Operation remove_op(std::string key);
Txn txn_of(std::vector<Operation> operations);
std::string bytes_of(const OperationResult& result);

}  // namespace ouro::strong::fake
