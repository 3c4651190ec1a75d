#include "stream_walk.hpp"

#include "stream_history.hpp"

#include <sstream>
#include <tuple>

namespace ouro::replication_model::streams {
namespace {

using enum Flaw;
using regions::any_of;
using regions::bit;
using regions::count;
using regions::covers;
using regions::has;

constexpr int nodes = 4;
constexpr Bits all_nodes = bit(nodes) - 1;
constexpr int steps_max = 150;

constexpr std::array purpose_names{"anti-entropy", "a move", "a hand-over", "a rebuild",
                                   "its record"};
constexpr std::array round_names{"full", "filtered", "ranged delta", "keyed delta"};

struct Node {
  Replica now;
  Replica disk;
  std::optional<Pull> pull;
  Bits boot_dots = 0;
  Bits rebuild_sources = 0;  ///< The owners that a rebuild has yet to pull from.
  bool must_stream = false;  ///< A rebuild has yet to pass over every range.
};

class Walk {
 public:
  Walk(Flaw flaw, Random& random, regions::Story& story)
      : flaw_(flaw), random_(random), story_(story) {}

  void run() {
    // Each walk has its own weights, so that rare combinations dominate some walks.
    using Action = void (Walk::*)(int);
    static constexpr std::pair<Action, int> actions[] = {
        {&Walk::write, 4},       {&Walk::read, 1},       {&Walk::deliver, 2},
        {&Walk::start_pull, 4},  {&Walk::advance, 14},   {&Walk::interrupt, 1},
        {&Walk::crash, 1},       {&Walk::lose, 1},       {&Walk::rebuild, 1},
        {&Walk::change_role, 2}, {&Walk::housekeep, 1},  {&Walk::close_boots, 3},
        {&Walk::rejoin, 2},      {&Walk::lose_source, 3}};
    std::vector<Action> choices{&Walk::write, &Walk::start_pull, &Walk::advance};
    for (const auto& [action, weight] : actions)
      choices.insert(choices.end(), random_.below(3) * weight, action);
    keys_written_ = below(2) == 0 ? keys : 1 + below(keys);
    writes_wanted_ = 2 + below(writes_max - 1);
    for (int steps = 1 + below(steps_max); steps > 0 && !story_.failed(); --steps) {
      const Action action = choices[random_.below(choices.size())];
      const int node = below(nodes);
      (this->*action)(node);
      check(node);
    }
    if (!story_.failed()) heal();
  }

 private:
  int below(int limit) { return regions::below(random_, limit); }
  [[nodiscard]] Bits writable() const { return owners_ | joining_; }
  [[nodiscard]] Bits serving() const { return writable() & ~rebuilding_; }
  [[nodiscard]] bool stable() const { return (joining_ | leaving_ | rebuilding_) == 0; }

  template <class... Parts>
  void note(int node, Parts... parts) {
    story_.step([&] {
      std::ostringstream text;
      ((text << 'n' << node << ' ') << ... << parts);
      return text.str();
    });
  }

  const Replica& sync(int node) {
    history_.durable |= history_.held(nodes_[node].now);
    return nodes_[node].disk = nodes_[node].now;
  }

  // Clients and frames. A frame stays in the network until the next seal.

  void write(int node) {
    if (!has(serving(), node) || written_ == writes_wanted_) return;
    const int key = below(keys_written_), dot = written_++;
    const bool put = below(3) != 0, with_context = below(2) == 0;
    Replica& replica = nodes_[node].now;
    const Bits context = with_context ? contexts_[key] : replica.live[key];
    note(node, put ? "puts" : "deletes", " k", key, " as d", dot,
         with_context ? " with the last read's context" : "");
    history_.replaced[dot] = context & history_.dots_of[key];
    history_.dead |= history_.replaced[dot];
    history_.dots_of[key] |= bit(dot);
    nodes_[node].boot_dots |= bit(dot);
    if (put) history_.puts |= bit(dot);
    replica.merge({key, history_.puts & bit(dot), context, bit(dot)}, flaw_);
    frames_.push_back(sync(node).frame(key, flaw_));
    frames_.back().names = bit(dot);
  }

  void read(int node) {
    if (!has(serving(), node)) return;
    const int key = below(keys), other = any_of(random_, serving());
    const Frame a = sync(node).frame(key, flaw_), b = sync(other).frame(key, flaw_);
    const Bits live = (a.live & b.live) | (a.live & ~b.context) | (b.live & ~a.context);
    note(node, "and n", other, " serve a read of k", key, "; repair frame ", frames_.size());
    contexts_[key] = a.context | b.context;
    frames_.push_back({key, live, contexts_[key]});
  }

  void deliver(int node) {
    if (!has(serving(), node) || frames_.empty()) return;
    const std::size_t index = random_.below(frames_.size());
    const Frame& frame = frames_[index];
    if (frame.names == 0) {
      note(node, "merges repair frame ", index);
    } else {
      note(node, "merges the frame of d", std::countr_zero(frame.names));
    }
    nodes_[node].now.merge(frame, flaw_);
  }

  void housekeep(int node) {
    Replica& replica = nodes_[node].now;
    const int choice = below(4);
    if (choice == 0 && history_.puts != 0) {
      if (history_.expired == 0) history_.expired = bit(any_of(random_, history_.puts));
      note(node, "expires d", std::countr_zero(history_.expired));
      for (Bits& live : replica.live) live &= ~history_.expired;
    } else if (choice == 1) {
      note(node, "truncates its dot log");
      replica.logged = 0;
    } else {
      note(node, "syncs");
      sync(node);
    }
  }

  // Pulls.

  /// Whether an owner's record has dots that no owner's clock has.
  [[nodiscard]] bool must_spread(int node) const {
    Bits seen = 0, recorded = 0;
    each(owners_, [&](int owner) { seen |= nodes_[owner].now.seen; });
    for (int key = 0; key < keys; ++key) recorded |= nodes_[node].now.record(key);
    return flaw_ != record_not_spread && !covers(seen, recorded);
  }

  void start_pull(int node) {
    if (!nodes_[node].pull) open(node, any_of(random_, all_nodes & ~bit(node)));
  }

  void open(int node, int source) {
    const Bits sources = has(owners_ & serving(), node) ? owners_ | leaving_ : owners_;
    if (!has(writable(), node) || !has(sources & ~rebuilding_, source)) return;
    Purpose purpose = must_spread(source) ? Purpose::spread : Purpose::anti_entropy;
    if (has(leaving_, source)) purpose = Purpose::handover;
    if (has(joining_, node)) purpose = Purpose::move;
    if (has(rebuilding_, node)) purpose = Purpose::rebuild;
    note(node, "pulls from n", source, " for ", purpose_names[static_cast<int>(purpose)]);
    nodes_[node].pull = Pull{source, purpose, sync(source)};
  }

  [[nodiscard]] bool record_covered(const Replica& receiver, const Pull& pull) const {
    if (pull.purpose == Purpose::anti_entropy ||
        (pull.purpose == Purpose::move && flaw_ == move_ignores_record) ||
        (pull.purpose == Purpose::handover && flaw_ == handover_ignores_record) ||
        (pull.purpose == Purpose::rebuild && flaw_ == rebuild_ignores_record))
      return true;
    for (int key = 0; key < keys; ++key)
      if (!covers(receiver.applied(key), pull.fence.record(key) & ~pull.fence.seen)) return false;
    return true;
  }

  void advance(int node) {
    Node& self = nodes_[node];
    if (!self.pull) return;
    std::optional<Round>& round = self.pull->round;
    if (round && round->kind == RoundKind::filtered && !round->dead) {
      note(node, "reconciles k", round->key);
      return round->reconcile(self.now, flaw_);
    }
    if (!has(writable(), node)) return;
    if (round) return apply_batch(node);
    const bool covered = covers(sync(node).seen, self.pull->fence.seen);
    if (covered && !self.must_stream && record_covered(self.now, *self.pull)) return complete(node);
    begin_round(node, covered);
  }

  [[nodiscard]] bool allowed(int node, RoundKind kind) const {
    return !has(rebuilding_, node) || kind == RoundKind::full || kind == RoundKind::filtered ||
           (kind == RoundKind::ranged_delta && flaw_ == delta_in_rebuild);
  }

  void begin_round(int node, bool clock_covered) {
    Node& self = nodes_[node];
    const Replica& source = sync(self.pull->source);
    const bool logged = covers(source.logged, source.seen & ~self.disk.seen);
    const bool delta = !clock_covered && (logged || flaw_ == delta_incomplete_log);
    auto kind = static_cast<RoundKind>(below(delta ? 4 : 2));
    if (!allowed(node, kind)) kind = RoundKind::full;
    const int start = kind == RoundKind::keyed_delta ? 0 : self.now.next;
    note(node, "begins a ", round_names[static_cast<int>(kind)], " round at k", start);
    self.pull->round = Round{kind, source, self.disk.seen, start};
  }

  void apply_batch(int node) {
    Node& self = nodes_[node];
    Round& round = *self.pull->round;
    const int key = round.key;
    if (!allowed(node, round.kind) || !round.admissible(self.now, flaw_)) {
      note(node, "rejects the batch of k", key);
      return self.pull.reset();
    }
    note(node, "applies the batch of k", key);
    const Replica before = self.now;
    const Bits clock = round.range_clock(flaw_);
    history_.unverified |=
        before.live[key] & ~(before.applied(key) | clock | round.snapshot.rest[key]);
    if (has(rebuilding_, node) && before.rest[key] != 0 && flaw_ != leftover_rests_unmarked)
      marked_keys_ |= bit(key);
    round.apply(self.now, history_.dots_of[key], flaw_);
    if (round.key == keys) {
      self.must_stream = false;
      self.pull->round.reset();
    } else if (round.kind != RoundKind::keyed_delta) {
      story_.require(covers(before.seen, self.now.seen & clock), "a stream fragments the clock");
    }
    if (flaw_ == record_in_later_batch) {
      self.disk.live = self.now.live;
      self.disk.seen = self.now.seen;
    }
  }

  void complete(int node) {
    Node& self = nodes_[node];
    const Pull pull = *std::exchange(self.pull, std::nullopt);
    note(node, "completes its pull");
    if (pull.purpose == Purpose::anti_entropy) return;
    story_.require(covers(history_.held(self.disk), history_.held(pull.fence)),
                   "a complete pull lacks a write");
    if (pull.purpose == Purpose::handover) {
      note(pull.source, "drops the arc");
      erase(pull.source);
    } else if (pull.purpose == Purpose::move) {
      joining_ &= ~bit(node);
      owners_ |= bit(node);
    } else if (pull.purpose == Purpose::rebuild) {
      self.rebuild_sources &= owners_ & ~bit(pull.source);
      if (self.rebuild_sources == 0) rebuilding_ &= ~bit(node);
    }
  }

  // Faults and topology changes.

  void interrupt(int node) {
    if (!nodes_[node].pull) return;
    const bool restart = below(4) == 0;
    note(node, "abandons its pull", restart ? " and its position in the stream" : "");
    nodes_[node].pull.reset();
    if (restart) nodes_[node].now.restart_stream();
  }

  void end_pulls_from(int node) {
    for (Node& other : nodes_)
      if (other.pull && other.pull->source == node) other.pull.reset();
  }

  void crash(int node) {
    note(node, "crashes");
    Node& self = nodes_[node];
    self.now = self.disk;
    self.pull.reset();
    self.must_stream = has(rebuilding_, node);
    ended_ |= std::exchange(self.boot_dots, 0);
    end_pulls_from(node);
  }

  /// Replaces a node's state. Its own pull goes on, so that stale batches are attempted.
  void discard_clock(int node, const Replica& remainder) {
    Node& self = nodes_[node];
    self.now = self.disk = remainder;
    if (self.pull && self.pull->round) self.pull->round->discarded = true;
    end_pulls_from(node);
    if (!agreed_) sealed_ = 0;
  }

  void erase(int node) {
    for (Bits* role : {&owners_, &joining_, &leaving_, &rebuilding_}) *role &= ~bit(node);
    nodes_[node].must_stream = false;
    discard_clock(node, {});
  }

  /// Stops requiring the writes whose last copy a fault has destroyed.
  void excuse_lost_writes() {
    history_.durable = 0;
    for (const Node& node : nodes_) history_.durable |= history_.held(node.disk);
  }

  void lose(int node) {
    if (losses_ == 2 || nodes_[node].now.seen == 0) return;
    if (count(owners_ & ~bit(node)) < 2) return;
    ++losses_;
    crash(node);
    note(node, "is lost permanently");
    erase(node);
    excuse_lost_writes();
  }

  void rebuild(int node) {
    Node& self = nodes_[node];
    if (rebuilt_ || !has(owners_, node) || history_.held(self.now) == 0) return;
    rebuilt_ = true;
    note(node, "discards its clock");
    Replica remainder{.live = self.now.live, .rest = self.now.rest};
    each(below(1 << keys), [&](int key) {
      note(node, "has lost k", key);
      remainder.live[key] = remainder.rest[key] = 0;
    });
    discard_clock(node, remainder);
    rebuilding_ |= bit(node);
    self.rebuild_sources = owners_ & ~bit(node);
    self.must_stream = true;
    excuse_lost_writes();
  }

  void change_role(int node) {
    if (has(leaving_ | rebuilding_, node) || (has(owners_, node) && count(owners_) < 3)) return;
    if (has(writable(), node)) {
      note(node, has(joining_, node) ? "has its move aborted" : "stops being an owner");
      owners_ &= ~bit(node);
      joining_ &= ~bit(node);
      leaving_ |= bit(node);
    } else {
      note(node, "starts to join");
      joining_ |= bit(node);
    }
    if (nodes_[node].pull) nodes_[node].pull->purpose = Purpose::anti_entropy;
    if (!agreed_) sealed_ = 0;
  }

  /// Drops and regains the arc during a round. Single steps rarely produce this sequence.
  void rejoin(int node) {
    const std::optional<Pull>& pull = nodes_[node].pull;
    if (!pull || !pull->round || pull->round->receiver_clock == 0 || pull->round->discarded) return;
    change_role(node);
    if (!has(leaving_, node)) return;
    pull_to_end(any_of(random_, owners_ & serving()), node);
    advance(node);
    change_role(node);
    for (int late = below(3); late > 0; --late) deliver(node);
  }

  void lose_source(int node) {
    if (nodes_[node].pull && nodes_[node].now.next > 0) lose(nodes_[node].pull->source);
  }

  // Closing boots.

  /// What an owner reports about the sealed dots.
  [[nodiscard]] auto summary(const Replica& replica) const {
    DotsByKey rests{}, records{};
    for (int key = 0; key < keys; ++key) {
      const Bits record = replica.record(key) & ~replica.seen & sealed_;
      rests[key] = replica.rest[key] & sealed_ & ~(flaw_ == close_stored_rests ? 0 : record);
      if (flaw_ != close_ignores_records)
        records[flaw_ == close_ignores_ranges ? 0 : key] |= record;
    }
    return std::tuple(replica.seen & sealed_, rests, records);
  }

  void seal(int node) {
    note(node, "seals the ended boots");
    sealed_ = ended_;
    agreed_.reset();
    frames_.clear();
    for (Node& other : nodes_) other.pull.reset();
  }

  void agree(int node) {
    const auto own = summary(sync(node));
    bool equal = true;
    Bits surviving = 0;
    each(owners_, [&](int owner) {
      equal &= summary(sync(owner)) == own;
      surviving |= history_.held(nodes_[owner].now);
    });
    note(node, "polls the owners, which ", equal ? "agree" : "disagree");
    if (!equal) return;
    agreed_ = nodes_[node].now.seen & sealed_;
    history_.vanished |= sealed_ & ~surviving;
  }

  void close_boots(int node) {
    if (!has(owners_ & serving(), node)) return;
    if (agreed_ == (nodes_[node].now.seen & sealed_) && agreed_ != sealed_) {
      note(node, "closes the sealed boots");
      nodes_[node].now.adopt(sealed_);
    } else if (stable() && sealed_ != ended_) {
      seal(node);
    } else if (stable() && sealed_ != 0 && !agreed_) {
      agree(node);
    }
  }

  // Invariants.

  void check(int node) {
    if (!has(rebuilding_, node)) history_.check(nodes_[node].now, story_);
  }

  void pull_to_end(int node, int source) {
    open(node, source);
    for (int steps = 0; steps < 20 * keys && nodes_[node].pull; ++steps) {
      advance(node);
      check(node);
    }
    story_.require(!nodes_[node].pull, "a pull does not complete");
  }

  /// Fetches the keys that have a residual context, and those that a rebuild left unverified.
  void fetch_unsettled(int node, int source) {
    const Replica& from = nodes_[source].now;
    for (int key = 0; key < keys; ++key)
      if (from.rest[key] != 0 || has(marked_keys_, key) ||
          (history_.unverified & history_.dots_of[key]) != 0)
        nodes_[node].now.merge(from.frame(key, flaw_), flaw_);
  }

  void repair() {
    for (bool changed = true; changed && !story_.failed();) {
      changed = !stable();
      each(writable(), [&](int node) {
        const Replica before = nodes_[node].now;
        each(all_nodes & ~bit(node), [&](int source) {
          pull_to_end(node, source);
          if (stable() && has(owners_, source)) fetch_unsettled(node, source);
        });
        changed |= nodes_[node].now != before;
      });
    }
  }

  void check_owners() {
    const Replica& first = nodes_[std::countr_zero(owners_)].now;
    each(owners_, [&](int node) {
      check(node);
      const Replica& replica = nodes_[node].now;
      story_.require(covers(history_.held(replica), history_.durable),
                     "an owner lacks a surviving write");
      for (int key = 0; key < keys; ++key)
        story_.require(covers(history_.expired, replica.live[key] ^ first.live[key]),
                       "the owners differ");
    });
  }

  void heal() {
    story_.step([] { return "faults end"; });
    for (Node& node : nodes_) {
      node.pull.reset();
      ended_ |= node.boot_dots;
    }
    repair();
    check_owners();
    seal(std::countr_zero(owners_));
    agree(std::countr_zero(owners_));
    story_.require(agreed_.has_value(), "the boots never close");
    each(owners_, [&](int node) { close_boots(node); });
    check_owners();
  }

  Flaw flaw_;
  Random& random_;
  regions::Story& story_;

  std::array<Node, nodes> nodes_{};
  Bits owners_ = 0b111, joining_ = 0, leaving_ = 0, rebuilding_ = 0;
  std::vector<Frame> frames_;
  DotsByKey contexts_{};  ///< Of the last read of each key.
  Bits ended_ = 0, sealed_ = 0;
  std::optional<Bits> agreed_;  ///< The sealed dots in the owners' clocks when they agreed.
  int written_ = 0, writes_wanted_ = 0, keys_written_ = 0, losses_ = 0;
  bool rebuilt_ = false;
  Bits marked_keys_ = 0;  ///< Keys that had a residual context during a rebuild.
  History history_;
};

}  // namespace

void walk(Flaw flaw, Random& random, regions::Story& story) { Walk(flaw, random, story).run(); }

}  // namespace ouro::replication_model::streams
