// Random walks over the contents of one arc in two regions: anti-entropy with truncated dot logs,
// and closing the boot of a removed node while the regions lag.
#include "region_experiments.hpp"

#include <array>

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  trim_by_region,
  delta_despite_truncation,
  stream_counts_as_logged,
  complete_log_first,
  never_remote,
  ignore_rests,
  rests_by_region,
  rests_without_keys,
  whole_rests,
  hash_empty_rests,
};

// Owners 0 and 1 are one region, and 2 and 3 the other. The last node is removed at the seal.
constexpr int owners = 4, removed = owners, keys = 2, writes_max = 8;

constexpr int peer_of(int owner) { return owner ^ 1; }
constexpr bool same_region(int one, int other) { return one / 2 == other / 2; }
std::string name_of(int node) { return std::array{"e1", "e2", "u1", "u2", "x"}[node]; }

struct Replica {
  Bits seen = 0;
  Bits logged = 0;  ///< The dots whose keys the dot log names.
  std::array<Bits, keys> live{}, rest{};

  void see(Bits dots) {
    seen |= dots;
    for (Bits& context : rest) context &= ~seen;
  }
};

struct Frame {
  int key = 0;
  Bits live = 0, context = 0, names = 0;
};

Frame frame_of(const Replica& replica, int key, Bits names) {
  return {key, replica.live[key], replica.seen | replica.rest[key], names};
}

/// R6.
void merge(Replica& replica, const Frame& frame) {
  Bits& live = replica.live[frame.key];
  const Bits cover = replica.seen | replica.rest[frame.key];
  live = (live & frame.live) | (live & ~frame.context) | (frame.live & ~cover);
  replica.logged |= (frame.live | frame.names) & ~replica.seen;
  replica.rest[frame.key] |= frame.context;
  replica.see(frame.live | frame.names);
}

class RepairWalk {
 public:
  RepairWalk(Flaw flaw, bool closing, Random& random, Story& story)
      : flaw_(flaw), closing_(closing), random_(random), story_(story) {}

  void run() {
    const int seal_at = closing_ ? 4 + below(random_, 20) : -1;
    for (int step = 0; step < 40; ++step) {
      if (step == seal_at) seal();
      act();
      if (is_sealed_ && !is_closed_ && agree()) close();
    }
    heal();
    if (closing_ && !is_closed_) close_under_lag();
    for (const Frame& frame : frames_) merge(replicas_[below(random_, owners)], frame);
    heal();
    check();
  }

 private:
  [[nodiscard]] bool has_removed() const { return closing_ && !is_sealed_; }
  int any_source() {
    return has_removed() && below(random_, 2) == 0 ? removed : below(random_, owners);
  }

  void act() {
    const int node = below(random_, owners), key = below(random_, keys);
    switch (below(random_, 10)) {
      case 0:
      case 1:
        if (written_ < writes_max) write(any_source(), key);
        return;
      case 2:
      case 3:
      case 4:
        return deliver(any_source());
      case 5:
      case 6:
        return repair(node, any_source(), key);
      case 7:
        return pull(node, below(random_, owners));
      case 8:
        return trim(node);
      default:
        if (below(random_, 2) == 0) truncate(node);
    }
  }

  void write(int node, int key) {
    Replica& replica = replicas_[node];
    const int number = written_++;
    const bool put = below(random_, 3) != 0;
    story_.step([&] {
      return name_of(node) + (put ? " puts key " : " deletes key ") + std::to_string(key) +
             " as write " + std::to_string(number);
    });
    dots_of_[key] |= bit(number);
    if (node == removed) ended_ |= bit(number);
    if (put) puts_ |= bit(number);
    replaced_[number] = (replica.seen | replica.rest[key]) & dots_of_[key];
    replica.live[key] = put ? bit(number) : 0;
    replica.logged |= bit(number);
    replica.see(bit(number));
    frames_.push_back(frame_of(replica, key, bit(number)));
  }

  void deliver(int node) {
    if (frames_.empty()) return;
    const Frame& frame = frames_[random_.below(frames_.size())];
    story_.step([&] {
      return name_of(node) + " merges write " + std::to_string(std::countr_zero(frame.names));
    });
    merge(replicas_[node], frame);
  }

  /// A read repair carries the effect of a delete without its dot.
  void repair(int node, int source, int key) {
    story_.step([&] {
      return name_of(node) + " is repaired from " + name_of(source) + " in key " +
             std::to_string(key);
    });
    merge(replicas_[node], frame_of(replicas_[source], key, 0));
  }

  void trim(int node) {
    Bits everywhere = ~Bits{0};
    for (int owner = 0; owner < owners; ++owner)
      if (flaw_ != Flaw::trim_by_region || same_region(node, owner))
        everywhere &= replicas_[owner].seen;
    replicas_[node].logged &= ~everywhere;
    story_.step([&] { return name_of(node) + " trims its dot log"; });
  }

  void truncate(int node) {
    replicas_[node].logged = 0;
    truncated_ = true;
    story_.step([&] { return name_of(node) + " truncates its dot log"; });
  }

  [[nodiscard]] Bits missing(int node, int source) const {
    return replicas_[source].seen & ~replicas_[node].seen;
  }
  [[nodiscard]] bool has_delta(int node, int source) const {
    return covers(replicas_[source].logged | streamed_[source], missing(node, source));
  }

  /// R12. Nothing is fetched between equal clocks.
  void pull(int node, int source) {
    const Bits lacking = missing(node, source);
    if (lacking == 0) return;
    Replica& replica = replicas_[node];
    const Replica& theirs = replicas_[source];
    const bool delta = has_delta(node, source) || flaw_ == Flaw::delta_despite_truncation;
    story_.step([&] {
      return name_of(node) + (delta ? " fetches a delta from " : " streams from ") +
             name_of(source);
    });
    story_.require(delta || truncated_, "an arc is streamed although no log was truncated");
    const Bits logged = replica.logged;
    for (int key = 0; key < keys; ++key) {
      const Bits named = lacking & theirs.logged & dots_of_[key];
      if (!delta || named != 0 || theirs.rest[key] != 0)
        merge(replica, frame_of(theirs, key, named));
    }
    replica.see(lacking);
    if (delta) return;
    replica.logged = logged;
    if (flaw_ == Flaw::stream_counts_as_logged) streamed_[node] |= lacking;
  }

  /// Adds what crosses the link to `crossed`.
  void pull_remote(int node, Bits& crossed) {
    for (int source = 0; source < owners; ++source) {
      if (same_region(node, source)) continue;
      story_.require((crossed & missing(node, source)) == 0, "a write crosses the link twice");
      crossed |= missing(node, source);
      pull(node, source);
    }
  }

  /// Anti-entropy by regions. One first replica may be live and yet unable to use the link.
  void heal() {
    const int stalled = below(random_, 2 * owners);
    std::array<Bits, 2> crossed{};
    for (int round = 0; round < 2; ++round) {
      for (const int first : {0, 2}) {
        const int peer = peer_of(first);
        Bits& entered = crossed[first / 2];
        pull(first, peer);
        if (first != stalled) pull_remote(first, entered);
        if (flaw_ == Flaw::complete_log_first && !has_delta(peer, first) &&
            has_delta(peer, 2 - first))
          pull_remote(peer, entered);
        pull(peer, first);
        if (first == stalled && flaw_ != Flaw::never_remote) pull_remote(peer, entered);
        pull(first, peer);
      }
    }
    for (int owner = 1; owner < owners; ++owner)
      story_.require(replicas_[owner].seen == replicas_[0].seen, "the clocks do not converge");
  }

  void seal() {
    is_sealed_ = true;
    frames_.clear();
    story_.step([] { return "x is removed, and its boot is sealed"; });
  }

  [[nodiscard]] bool rests_agree(const Replica& one, const Replica& other) const {
    if (flaw_ == Flaw::ignore_rests) return true;
    if (flaw_ == Flaw::whole_rests) return one.rest == other.rest;
    if (flaw_ == Flaw::rests_without_keys)
      return (((one.rest[0] | one.rest[1]) ^ (other.rest[0] | other.rest[1])) & ended_) == 0;
    for (int key = 0; key < keys; ++key) {
      if (((one.rest[key] ^ other.rest[key]) & ended_) != 0) return false;
      if (flaw_ == Flaw::hash_empty_rests && (one.rest[key] == 0) != (other.rest[key] == 0))
        return false;
    }
    return true;
  }

  [[nodiscard]] bool agree() const {
    for (int owner = 0; owner < owners; ++owner) {
      const int other = flaw_ == Flaw::rests_by_region ? peer_of(owner) : 0;
      if (((replicas_[owner].seen ^ replicas_[0].seen) & ended_) != 0) return false;
      if (!rests_agree(replicas_[owner], replicas_[other])) return false;
    }
    return true;
  }

  void close() {
    is_closed_ = true;
    lost_ = ended_ & ~replicas_[0].seen;
    for (Replica& replica : replicas_) replica.see(ended_);
    story_.step([] { return "the boot is closed"; });
  }

  /// The owners exchange their residual contexts. Later writes must not prevent the agreement.
  void close_under_lag() {
    for (int round = 0; round < 2; ++round)
      for (int node = 0; node < owners; ++node)
        for (int key = 0; key < keys; ++key)
          if (const int source = (node + 1) % owners; replicas_[source].rest[key] != 0)
            for (int taker = 0; taker < owners; ++taker) repair(taker, source, key);
    for (int turn = 0; turn < 3; ++turn) {
      write(0, below(random_, keys));
      deliver(below(random_, owners));
    }
    story_.require(agree(), "lag prevents closing");
    close();
  }

  void check() {
    Bits dead = 0, perhaps_dead = 0;
    for (int number = 0; number < written_; ++number)
      (has(lost_, number) ? perhaps_dead : dead) |= replaced_[number];
    for (int owner = 0; owner < owners; ++owner) {
      const Replica& replica = replicas_[owner];
      const Bits live = replica.live[0] | replica.live[1];
      story_.require(replica.live == replicas_[0].live, "the owners differ with equal clocks");
      story_.require((live & dead) == 0, "the owners differ from the history: a value returns");
      story_.require(covers(live | dead | perhaps_dead | lost_, puts_),
                     "the owners differ from the history: a value is lost");
      story_.require((replica.rest[0] | replica.rest[1]) == 0, "a residual context remains");
    }
  }

  Flaw flaw_;
  bool closing_;
  Random& random_;
  Story& story_;
  std::array<Replica, owners + 1> replicas_{};
  std::array<Bits, owners> streamed_{};  ///< With a flaw: adopted dots that count as logged.
  std::vector<Frame> frames_;
  int written_ = 0;
  std::array<Bits, keys> dots_of_{};
  std::array<Bits, writes_max + 3> replaced_{};  ///< By write.
  Bits puts_ = 0;
  Bits ended_ = 0;  ///< The dots of the removed node.
  Bits lost_ = 0;   ///< Those of them that no owner had seen.
  bool truncated_ = false, is_sealed_ = false, is_closed_ = false;
};

auto walks(Flaw flaw, bool closing) {
  return [=](Effort effort) {
    effort.walks *= 10;  // These walks are short.
    return walk_randomly(effort, [&](Random& random, Story& story) {
      RepairWalk(flaw, closing, random, story).run();
    });
  };
}

}  // namespace

Experiments repair_experiments() {
  using enum Flaw;
  return {
      {"region-fetching", "", walks(none, false)},
      {"log-trimmed-by-region", "no log was truncated", walks(trim_by_region, false)},
      {"log-truncation-ignored", "owners differ", walks(delta_despite_truncation, false)},
      {"log-claims-streamed-dots", "owners differ", walks(stream_counts_as_logged, false)},
      {"fetch-complete-log-first", "link twice", walks(complete_log_first, false)},
      {"fetch-never-remote", "do not converge", walks(never_remote, false)},
      {"region-closing", "", walks(none, true)},
      {"close-ignores-rests", "owners differ", walks(ignore_rests, true)},
      {"close-rests-by-region", "owners differ", walks(rests_by_region, true)},
      {"close-rests-without-keys", "owners differ", walks(rests_without_keys, true)},
      {"close-whole-rests", "lag prevents", walks(whole_rests, true)},
      {"close-hashes-empty-rests", "lag prevents", walks(hash_empty_rests, true)},
  };
}

}  // namespace ouro::replication_model::regions
