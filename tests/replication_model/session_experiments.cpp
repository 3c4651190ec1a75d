// Random walks of one key on three replicas. Any step of an attempt can be delayed for any time.
#include "session_experiments.hpp"

#include "session_rules.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace ouro::replication_model::sessions {
namespace {

using regions::below;
using regions::Story;
using std::to_string;

constexpr int replica_count = 3;
constexpr int steps = 260;
constexpr int never = 1'000'000;

struct Applied {
  int dot = 0;
  bool retry = false;
};

struct Request {
  Write write;
  int sent = 0;
  int acknowledged = never;  ///< By a majority.
  bool copied = false;       ///< A proxy has sent an attempt twice.
  std::vector<Applied> applied{};
};

enum class Phase : std::uint8_t { sent, looked_up, committed };

struct Attempt {
  int request = 0;
  int node = 0;
  bool retry = false;
  int client = -1;  ///< That waits for it.
  int paused_until = 0;
  Phase phase = Phase::sent;
  int begun = 0;
  bool must_not_apply = false;  ///< It has read a majority after a majority had the request.
  Frame frame{};
};

struct Client {
  int session = 0;
  int birth = 0;
  int skew = 0;
  int request = -1;
  bool indeterminate = false;
};

class Walk {
 public:
  Walk(Type type, Flaw flaw, Random& random, Story& story)
      : type_(type), flaw_(flaw), random_(random), story_(story), rules_(type, flaw) {
    constexpr std::array skews{0, 0, -8, 5, 150};
    for (Client& client : clients_) client = {++sessions_, 0, skews.at(random.below(skews.size()))};
  }

  void run() {
    // The remaining dots are for the hidden entries of the last merges.
    for (int step = 0; step < steps && !story_.failed() && rules_.next_dot < 150; ++step) {
      ++rules_.now;
      const int choice = below(random_, 100);
      if (choice < 25)
        act(below(random_, static_cast<int>(clients_.size())));
      else if (choice < 85)
        advance_any();
      else if (choice < 91)
        replicate();
      else if (choice < 97)
        write_unkeyed();
      else if (choice < 98)
        rules_.now += remains_time;
      else
        synchronize();
      if (step % 40 == 39) Walk(*this).heal_and_check();
    }
    heal_and_check();
  }

 private:
  void heal_and_check() {
    level();
    if (type_ == Type::value) check_values();
    if (type_ == Type::document) check_fields();
    if (type_ == Type::counter) check_adds();
  }

  bool one_in(int number) { return below(random_, number) == 0; }
  int other_than(int node) {
    return (node + 1 + below(random_, replica_count - 1)) % replica_count;
  }
  int pause() { return one_in(6) ? rules_.now + below(random_, 200) : 0; }
  void tell(const Attempt& attempt, const char* what) {
    story_.step([&] {
      const Write& write = requests_[attempt.request].write;
      const Record record = write.record.value_or(Record());
      return "at " + to_string(rules_.now) + ", n" + to_string(attempt.node) + ": " +
             (attempt.retry ? "retry of " : "") + (write.removes ? "delete " : "write ") +
             to_string(record.session) + "." + to_string(record.birth) + " " + what;
    });
  }

  /// An idle client begins a request. One that waits may give up on its attempt.
  void act(int index) {
    Client& client = clients_[index];
    if (client.request < 0) {
      if (one_in(3)) client.session = ++sessions_;
      client.birth = std::max(client.birth + 1, rules_.now + client.skew);
      Write write{.removes = one_in(5), .field = 1 + below(random_, 2)};
      if (type_ == Type::value && one_in(4)) read_context(write);
      return begin(index, write);
    }
    const auto waiting = std::ranges::find(attempts_, index, &Attempt::client);
    if (waiting->paused_until <= rules_.now && !one_in(8)) return;
    waiting->client = -1;
    client.indeterminate = true;
    send(client.request, true, index);
  }

  void read_context(Write& write) {
    write.context = replicas_[below(random_, replica_count)].frame({}).context;
    write.exact = true;
  }

  void begin(int index, Write write) {
    Client& client = clients_[index];
    write.record = Record{client.session, client.birth};
    client.request = static_cast<int>(requests_.size());
    requests_.push_back({write, rules_.now});
    send(client.request, false, index);
    if (!one_in(5)) return;
    requests_.back().copied = true;
    send(client.request, false, -1);
    attempts_.back().paused_until = rules_.now + below(random_, 200);
  }

  void send(int request, bool retry, int client) {
    attempts_.push_back({request, below(random_, replica_count), retry, client, pause()});
    tell(attempts_.back(), "is sent");
  }

  void end(int index, std::optional<int> better_birth) {
    Client& client = clients_[index];
    const Write write = requests_[std::exchange(client.request, -1)].write;
    const bool indeterminate = std::exchange(client.indeterminate, false);
    if (better_birth || (indeterminate && flaw_ != Flaw::session_reused))
      client.session = ++sessions_;
    if (!better_birth || indeterminate) return;
    client.birth = *better_birth;
    begin(index, write);
  }

  void advance_any() {
    std::vector<std::size_t> ready;
    for (std::size_t i = 0; i < attempts_.size(); ++i)
      if (attempts_[i].paused_until <= rules_.now) ready.push_back(i);
    if (ready.empty()) return;
    const auto at =
        attempts_.begin() + static_cast<std::ptrdiff_t>(ready[random_.below(ready.size())]);
    Attempt attempt = *at;
    attempts_.erase(at);
    if (attempt.phase == Phase::committed) return acknowledge(attempt);
    if (attempt.phase == Phase::sent)
      look_up(attempt);
    else if (!commit(attempt))
      return;
    attempt.paused_until = one_in(2) ? pause() : 0;
    attempts_.push_back(attempt);
  }

  void look_up(Attempt& attempt) {
    attempt.phase = Phase::looked_up;
    attempt.begun = rules_.now;
    // No order of patches is promised without majorities.
    if (type_ != Type::document && one_in(5)) return tell(attempt, "reaches no other replica");
    const auto has_request = [&](const Replica& replica) {
      return std::ranges::any_of(requests_[attempt.request].applied,
                                 [&](const Applied& each) { return replica.seen[each.dot]; });
    };
    attempt.must_not_apply = std::ranges::count_if(replicas_, has_request) > replica_count / 2;
    const Frame frame = replicas_[other_than(attempt.node)].frame({});
    if (flaw_ != Flaw::no_lookup || attempt.retry) rules_.merge(replicas_[attempt.node], frame);
    tell(attempt, "reads a majority");
  }

  /// False if the attempt has ended.
  bool commit(Attempt& attempt) {
    Request& request = requests_[attempt.request];
    Replica& replica = replicas_[attempt.node];
    Write write = request.write;
    Record record = write.record.value_or(Record());
    record.retry = attempt.retry;
    write.record = record;
    write.begun = attempt.begun;
    if (Rules::has_record(replica, record)) {
      tell(attempt, "finds its record");
      story_.require(!request.applied.empty(), "a request is acknowledged and was never applied");
    } else if (const std::optional<int> birth =
                   rules_.reject(replica, attempt.node, record, attempt.begun)) {
      tell(attempt, "is too old");
      if (attempt.client >= 0) end(attempt.client, birth);
      return false;
    } else {
      tell(attempt, "is applied");
      story_.require(!attempt.must_not_apply, "a request is applied again");
      request.applied.push_back({rules_.next_dot, attempt.retry});
      rules_.apply(replica, attempt.node, write);
    }
    attempt.phase = Phase::committed;
    attempt.frame = replica.frame(replica.seen);
    return true;
  }

  void acknowledge(const Attempt& attempt) {
    rules_.merge(replicas_[other_than(attempt.node)], attempt.frame);
    Request& request = requests_[attempt.request];
    request.acknowledged = std::min(request.acknowledged, rules_.now);
    tell(attempt, "reaches a second replica");
    if (attempt.client >= 0) end(attempt.client, std::nullopt);
  }

  /// It has no lookup, so its context can cover a value that its coordinator never had.
  void write_unkeyed() {
    if (type_ != Type::value) return;
    Write write{.removes = one_in(3), .begun = rules_.now};
    read_context(write);
    const int node = below(random_, replica_count);
    rules_.apply(replicas_[node], node, write);
    story_.step([&] { return "n" + to_string(node) + ": an unkeyed write with a context"; });
  }

  /// Anti-entropy, or a read repair.
  void replicate() {
    const int from = below(random_, replica_count), to = other_than(from);
    const Dots names = one_in(2) ? replicas_[from].seen : Dots();
    rules_.merge(replicas_[to], replicas_[from].frame(names));
    story_.step([&] { return "n" + to_string(to) + " merges n" + to_string(from); });
  }

  void level() {
    for (int round = 0; round < 3; ++round)
      for (Replica& to : replicas_)
        for (const Replica& from : replicas_) rules_.merge(to, from.frame(from.seen));
  }

  /// The sync barrier, in which a node that is paused in the middle of a write takes no part.
  void synchronize() {
    if (std::ranges::count(attempts_, Phase::looked_up, &Attempt::phase) > 0) return;
    level();
    rules_.synced = rules_.now;
    const auto has_lapsed = [this](const Entry& entry) {
      return entry.hidden && entry.stamp / stamps_per_step + remains_time <= rules_.now;
    };
    const bool drops = std::ranges::all_of(replicas_[0].live, has_lapsed);
    if (drops)
      for (Replica& replica : replicas_) replica.live.clear();
    story_.step([&] { return drops ? "a barrier drops the hidden entries" : "a barrier"; });
  }

  void check_values() {
    for (const Request& request : requests_) {
      const auto is_replaced_retry = [&](const Applied& each) {
        return each.retry && rules_.replaced[each.dot];
      };
      if (request.copied || std::ranges::none_of(request.applied, is_replaced_retry)) continue;
      for (const Applied& first : request.applied)
        for (const Entry& entry : replicas_[0].live)
          story_.require(entry.dot != first.dot || entry.hidden,
                         "an attempt outlives a replaced retry");
    }
  }

  const Request& request_of(const Entry& entry) const {
    return *std::ranges::find_if(requests_, [&](const Request& request) {
      return std::ranges::count(request.applied, entry.write, &Applied::dot) > 0;
    });
  }

  void check_fields() {
    for (const Entry& winner : replicas_[0].live)
      for (const Entry& loser : replicas_[0].live)
        if (winner.part != 0 && winner.part == loser.part && winner.stamp > loser.stamp)
          story_.require(request_of(winner).acknowledged >= request_of(loser).sent,
                         "a patch wins over one that was sent after its acknowledgement");
  }

  void check_adds() {
    Dots counted, floor;
    for (const Entry& entry : replicas_[0].live) {
      counted |= entry.adds;
      floor |= entry.floor;
    }
    counted &= ~floor & ~Rules::repeated(replicas_[0]) & ~rules_.evicted;
    for (const Request& request : requests_) {
      const auto copies = std::ranges::count_if(
          request.applied, [&](const Applied& each) { return counted[each.dot]; });
      story_.require(request.copied || copies <= 1, "an add counts twice");
    }
  }

  Type type_;
  Flaw flaw_;
  Random& random_;
  Story& story_;
  Rules rules_;
  std::array<Replica, replica_count> replicas_{};
  std::array<Client, 3> clients_{};
  std::vector<Request> requests_;
  std::vector<Attempt> attempts_;
  int sessions_ = 0;
};

auto walks(Type type, Flaw flaw) {
  return [=](regions::Effort effort) {
    return regions::walk_randomly(
        effort, [&](Random& random, Story& story) { Walk(type, flaw, random, story).run(); });
  };
}

}  // namespace

const regions::Experiments& all_experiments() {
  using enum Flaw;
  using enum Type;
  constexpr std::string_view again = "applied again";
  static const regions::Experiments all{
      {"session-values", "", walks(value, none)},
      {"session-documents", "", walks(document, none)},
      {"session-counters", "", walks(counter, none)},
      {"horizon-absent-in-values", again, walks(value, no_horizon)},
      {"horizon-absent-in-documents", again, walks(document, no_horizon)},
      {"horizon-absent-in-counters", again, walks(counter, no_horizon)},
      {"horizon-of-own-share", again, walks(counter, own_horizon_only)},
      {"horizon-not-inherited", again, walks(document, horizon_not_inherited)},
      {"horizon-lost-in-delete", again, walks(value, delete_drops_horizon)},
      {"horizon-lost-in-late-records", again, walks(value, late_entry_drops_horizon)},
      {"horizon-is-last-evicted", again, walks(value, horizon_is_last_evicted)},
      {"cancelling-loses-records", again, walks(value, cancelling_drops_records)},
      {"birth-not-compared-in-session", again, walks(value, session_not_compared)},
      {"birth-of-any-age", again, walks(value, no_age_limit)},
      {"birth-in-any-future", again, walks(value, no_lead_limit)},
      {"birth-judged-at-commit", again, walks(value, lead_judged_at_commit)},
      {"first-attempt-without-lookup", again, walks(counter, no_lookup)},
      {"retry-unpinned-in-values", "outlives", walks(value, no_pins)},
      {"retry-unpinned-in-counters", "counts twice", walks(counter, no_pins)},
      {"retry-lapses-by-clock", "outlives", walks(value, late_records_lapse_by_clock)},
      {"retry-keeps-session", "outlives", walks(value, session_reused)},
      {"patch-dated-at-commit", "patch wins", walks(document, stamp_at_commit)},
  };
  return all;
}

}  // namespace ouro::replication_model::sessions
