#include "tests/node/hot_key_clients.hpp"

#include "base/check.hpp"
#include "client/sdk/write_session.hpp"
#include "kv/model/object.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>

namespace ouro::node {
namespace {

constexpr const char* late_stays_replaced = "a late attempt does not bring back a replaced write";
constexpr const char* late_spares_later = "a late attempt does not remove a later write";
constexpr const char* late_counts_once = "a late attempt does not count again";
constexpr const char* late_applies = "a late attempt takes effect if all others were rejected";
constexpr const char* hot_counts = "a busy counter has each acknowledged add, and no rejected one";
constexpr const char* hot_served = "a whole cluster serves busy keys";
// Counted only.
constexpr const char* late_found = "a late attempt found its record";
constexpr const char* opaque_found = "a late attempt with an opaque key found its record";
constexpr const char* late_rejected = "a late attempt was too old";
constexpr const char* late_after_crowd = "a late attempt followed more writes than a key remembers";
constexpr const char* late_by_minutes = "a late attempt was minutes old";
constexpr const char* birth_renewed = "a write with a wrong birth continued in a new session";

}  // namespace

class HotKeyClients::Clients {
 public:
  Clients(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
      : cluster_(cluster), random_(seed), log_(log), crowds_left_(random_.one_in(4) ? 1 : 0) {}

  void start(Duration time) {
    end_ = now() + time;
    for (; running_ < 2; ++running_) sim::spawn(cluster_.scheduler(), sim::outside, work());
  }

  void run_long_pause() {
    check(cluster_.wait(std::chrono::minutes(1), [this] { return some_node().has_value(); }));
    // Records are evicted by age once the time has been steady for two minutes.
    const Duration pause = std::chrono::seconds(135 + random_.below(60));
    hold_until_ = now() + pause;
    start(pause + std::chrono::seconds(10));
    cluster_.scheduler().run_for(std::chrono::seconds(3));
    if (const std::optional<NodeId> victim = some_node()) cluster_.machine(*victim).pause(pause);
    finish();
  }

  void finish() {
    check(cluster_.scheduler().run_until([this] { return running_ == 0; }, std::chrono::hours(1)));
  }

  void verify() {
    check(running_ == 0);
    check(sim::run(cluster_.scheduler(), sim::outside, read_all(), std::chrono::hours(1)));
  }

 private:
  using Type = cluster::BucketType;
  using Response = std::optional<kv::Outcome<kv::Written>>;
  static constexpr Duration timeout = std::chrono::seconds(2);
  static constexpr unsigned attempts_max = 4;
  /// Of a counter's probe. Each of its other writes adds 1.
  static constexpr std::uint64_t probe_amount = 100'000;

  /// What the responses to the attempts of one write imply.
  struct Effect {
    unsigned applied_max = 0;
    bool on_majority = false;

    void note(const Response& response) {
      if (response && !*response && !response->error().indeterminate) return;
      // A write without a context reports a majority of primaries only if it has read one.
      const bool majority =
          response && *response && 2 * (*response)->primaries > (*response)->replicas;
      if (!(on_majority && majority)) ++applied_max;
      on_majority = on_majority || majority;
    }
    bool is_exact() const { return applied_max == 1 && on_majority; }
  };
  struct Key {
    Type type = Type::value;
    std::string name{};
    bool probe_deletes = false;
    bool probe_is_last = false;    ///< Only the held attempt can have applied it.
    std::vector<Effect> writes{};  ///< In sequence; the first is the probe.
    kv::WriteTerms held{};         ///< Of the attempt that is held back.
    Instant began{};
    bool opaque = false;  ///< Its writes have idempotency keys without sessions.
  };

  Instant now() { return cluster_.clock().now(); }
  static kv::KeyName name_of(const Key& key) {
    return {"hot-" + std::string(cluster::name(key.type)), key.name};
  }
  static std::string body_of(const Key& key, std::size_t index) {
    if (key.type == Type::counter) return std::to_string(index == 0 ? probe_amount : 1);
    return R"({"f":)" + std::to_string(index) + "}";
  }

  std::optional<NodeId> some_node() {
    const std::vector<NodeId> serving = cluster_.serving();
    if (serving.empty()) return std::nullopt;
    return serving[random_.below(serving.size())];
  }

  Task<void> work() {
    constexpr std::array<std::int64_t, 5> skews_ms{0, 0, -700, 5'000, -7'200'000};
    const WallTime skew = static_cast<WallTime>(1000 * skews_ms.at(random_.below(skews_ms.size())));
    sdk::SessionPool sessions;
    while (now() < end_) {
      constexpr std::array types{Type::value, Type::document, Type::counter};
      const Type type = types.at(random_.below(types.size()));
      if (co_await has_bucket(type)) co_await use_key(type, sessions, skew);
      co_await sleep_until(cluster_.clock(),
                           now() + std::chrono::milliseconds(random_.below(3000)));
    }
    --running_;
  }

  /// Creates it if necessary. A node that does not know it yet would write a plain value.
  Task<bool> has_bucket(Type type) {
    const std::optional<NodeId> at = some_node();
    if (!at || knows_bucket(*at, type)) co_return at.has_value();
    cluster::SetBucket set{name_of({type}).bucket, cluster_.state(*at)->defaults};
    set.properties.type = type;
    cluster::CommandBody body = std::move(set);
    static_cast<void>(co_await cluster_.ask_to_carry_out(*at, std::move(body), timeout));
    co_return false;
  }
  bool knows_bucket(NodeId at, Type type) {
    return cluster_.node(at).metadata().view()->bucket(name_of({type}).bucket).type == type;
  }

  /// An opaque key is remembered for ten minutes from the date that its write got.
  bool clocks_are_right() {
    constexpr WallTime tolerance = 60'000'000;
    return std::ranges::all_of(cluster_.serving(), [this](NodeId node) {
      return cluster_.machine(node).wall().now() + tolerance > cluster_.clock().wall();
    });
  }

  Task<void> use_key(Type type, sdk::SessionPool& sessions, WallTime skew) {
    Key& key = keys_.emplace_back(Key{type, "k" + std::to_string(keys_.size())});
    key.probe_deletes = type != Type::counter && random_.one_in(3);
    key.began = now();
    key.opaque = random_.one_in(3) && clocks_are_right();
    co_await write(key, sessions, skew);
    const bool crowded = crowds_left_ > 0 && key.writes.front().on_majority && random_.one_in(2);
    crowds_left_ -= crowded ? 1 : 0;
    const bool waits = now() < hold_until_;
    const std::size_t writes =
        crowded ? kv::receipts_max + 10 : (waits ? 12 : 2) + random_.below(6);
    while (key.writes.size() < writes && now() < end_) {
      if (key.writes.size() + 2 == writes) co_await sleep_until(cluster_.clock(), hold_until_);
      sdk::SessionPool newcomer;
      const bool is_new = crowded || waits || random_.one_in(3);
      sdk::SessionPool& pool = is_new ? newcomer : sessions;
      const WallTime own_skew = is_new ? 0 : skew;
      co_await write(key, pool, own_skew);
    }
    co_await deliver_held(key);
  }

  Task<void> deliver_held(Key& key) {
    const std::optional<NodeId> at = some_node();
    if (!at || !knows_bucket(*at, key.type) || key.held.idempotency_key.empty()) co_return;
    key.probe_is_last = key.writes.front().applied_max == 0;
    const bool was_exact = key.writes.front().is_exact();
    const Response response = co_await send(key, 0, key.held, *at);
    key.writes.front().note(response);
    if (!was_exact || !key.writes.front().is_exact() || !response) co_return;
    if (*response) log_.count(late_found);
    if (*response && key.opaque) log_.count(opaque_found);
    if (!*response && response->error().code == kv::FailureCode::attempt_too_old)
      log_.count(late_rejected);
    if (key.writes.size() > kv::receipts_max + 1) log_.count(late_after_crowd);
    if (now() - key.began > std::chrono::minutes(2)) log_.count(late_by_minutes);
  }

  /// The next write of the key, as sdk::Transport sends it.
  Task<void> write(Key& key, sdk::SessionPool& sessions, WallTime skew) {
    const std::size_t index = key.writes.size();
    key.writes.emplace_back();
    sdk::WriteAttempts attempts(sessions.acquire(cluster_.clock().wall() + skew, random_.next()));
    // The held attempt is either one for which the client waited in vain, or a proxy's copy.
    if (index == 0 && random_.one_in(3)) attempts.fail(true);
    for (unsigned attempt = 0; attempt < attempts_max; ++attempt) {
      const std::optional<NodeId> at = some_node();
      if (!at || !knows_bucket(*at, key.type)) continue;
      kv::WriteTerms terms;
      terms.idempotency_key = key.opaque ? key.name + "-" + std::to_string(index) : attempts.key();
      if (index == 0) key.held = terms;
      if (attempts.is_retry() && !key.opaque) terms.attempt = kv::Attempt::retry;
      const WallTime sent = cluster_.clock().wall() + skew;
      const WallTime node_time = cluster_.machine(*at).wall().now();
      const Response response = co_await send(key, index, terms, *at);
      key.writes[index].note(response);
      if (response) sessions.observe(node_time, sent, cluster_.clock().wall() + skew);
      if (response && *response) break;
      attempts.fail(!response || response->error().indeterminate);
      if (!response || response->error().code != kv::FailureCode::attempt_too_old) continue;
      if (!attempts.renew(response->error().birth, random_.next())) break;
      log_.count(birth_renewed);
    }
    if (const std::optional<sdk::Session> session = attempts.reusable()) sessions.release(*session);
  }

  Task<Response> send(const Key& key, std::size_t index, const kv::WriteTerms& terms, NodeId at) {
    if (index == 0 && key.probe_deletes)
      return cluster_.remove(at, {name_of(key), {}, {}, {}, terms}, timeout);
    kv::Put put{name_of(key), SharedBytes(body_of(key, index)), "text/plain", {}, {}, {}, terms};
    if (key.type != Type::value)
      put.update = key.type == Type::counter ? kv::Update::add : kv::Update::patch;
    return cluster_.put(at, std::move(put), timeout);
  }

  Task<void> read_all() {
    for (const Key& key : keys_) {
      const std::optional<NodeId> at = some_node();
      std::optional<kv::Outcome<kv::Found>> found;
      if (at) found = co_await cluster_.get(*at, name_of(key), std::nullopt, timeout);
      expect(hot_served, found && *found, key, {});
      if (!found || !*found) continue;
      std::vector<std::string> values;
      for (const kv::FoundValue& value : (*found)->values) values.emplace_back(value.value.view());
      if (key.type == Type::counter)
        verify_sum(key, values);
      else
        verify_values(key, values);
    }
  }

  void verify_sum(const Key& key, const std::vector<std::string>& values) {
    const std::uint64_t sum = values.empty() ? 0 : std::stoull(values.front());
    std::uint64_t least = 0, most = 0;
    for (std::size_t index = 1; index < key.writes.size(); ++index) {
      least += key.writes[index].on_majority ? 1 : 0;
      most += key.writes[index].applied_max;
    }
    const Effect& probe = key.writes.front();
    const std::uint64_t probes = sum / probe_amount, others = sum % probe_amount;
    expect(hot_counts,
           others >= least && others <= most && probes <= probe.applied_max &&
               (probes > 0 || !probe.on_majority),
           key, values);
    if (probe.is_exact()) expect(late_counts_once, probes == 1, key, values);
  }

  void verify_values(const Key& key, const std::vector<std::string>& values) {
    const std::vector<Effect>& writes = key.writes;
    if (writes.size() < 2 || !writes.front().is_exact()) return;
    const auto has = [&](std::size_t index) {
      return std::ranges::count(values, body_of(key, index)) > 0;
    };
    const bool all_exact = std::ranges::all_of(writes, &Effect::is_exact);
    if (key.probe_is_last) {
      if (all_exact)
        expect(late_applies, key.probe_deletes ? values.empty() : values.size() == 1 && has(0), key,
               values);
      return;
    }
    if (all_exact) expect(late_spares_later, has(writes.size() - 1), key, values);
    if (!key.probe_deletes && std::ranges::count_if(writes, &Effect::is_exact) > 1)
      expect(late_stays_replaced, !has(0), key, values);
  }

  void expect(const char* promise, bool holds, const Key& key,
              const std::vector<std::string>& values) {
    log_.count(promise);
    if (holds) return;
    std::string text =
        name_of(key).bucket + " " + key.name + ", begun at " + simulated_time(key.began) + ", has";
    for (const std::string& value : values) text.append(" ").append(value);
    text += "; its writes can have been applied so often, and * on a majority:";
    for (const Effect& write : key.writes)
      text.append(" ")
          .append(std::to_string(write.applied_max))
          .append(write.on_majority ? "*" : "");
    log_.report(promise, text);
  }

  SimCluster& cluster_;
  SeededRandom random_;
  CheckLog& log_;
  unsigned crowds_left_;  // keys that get more writes than they remember
  unsigned running_ = 0;
  std::deque<Key> keys_;
  Instant end_{};
  Instant hold_until_{};  // the last writes of a key, and its held attempt, wait until then
};

HotKeyClients::HotKeyClients(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
    : clients_(std::make_unique<Clients>(cluster, seed, log)) {}

HotKeyClients::~HotKeyClients() = default;

void HotKeyClients::start(Duration time) { clients_->start(time); }

void HotKeyClients::run_long_pause() { clients_->run_long_pause(); }

void HotKeyClients::finish() { clients_->finish(); }

void HotKeyClients::verify() { clients_->verify(); }

std::vector<std::string> HotKeyClients::checks() {
  return {late_stays_replaced, late_spares_later, late_counts_once, hot_counts,   late_found,
          late_rejected,       late_after_crowd,  late_by_minutes,  birth_renewed};
}

}  // namespace ouro::node
