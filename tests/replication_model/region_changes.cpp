// Random walks over one arc while its owners or regions change, with aborts and hints. Nodes learn
// epochs at their own pace, and any message may be late or lost.
#include "region_experiments.hpp"
#include "region_layout.hpp"

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  cover_whole_list,
  cover_own_region,
  replacement_covers_own_region,
  clock_before_fence,
  second_hand_coverage,
  only_arrivals_receive,
  forwarded_write_not_joint,
  confirm_whole_list,
  forward_to_nearest,
  relay_renews_epoch,
  abort_at_once,
  abort_keeps_coverage,
  abort_keeps_confirmations,
  abort_only_arrivals,
  hint_in_any_region,
  hint_counts_elsewhere,
  hint_to_whole_list,
  hint_ignores_move,
  hint_ignores_past_move,
  hint_never_leaves,
  hint_dropped_with_region,
  hint_to_one_owner,
};

struct Variant {
  Flaw flaw = Flaw::none;
  int aborts = 0;
  bool hints = false;
};

constexpr std::array<std::array<std::string_view, 2>, 12> changes{{
    {"e123 u123", "e123 u124"},
    {"e123 u123 a123", "e123 u124 a123"},
    {"e12 u12 a1", "e12 u13 a1"},
    {"e123", "e123 u123"},
    {"e123 u123", "e123 u123 a123"},
    {"e123 u123", "e123"},
    {"e123 u123 a123", "u123 a123"},
    {"e123", "u123"},
    {"e123 u123", "u123 e123"},
    {"e123 u123", "e123 u1"},
    {"e123 u1", "e123 u123"},
    {"e12 u12", "e1234 u12"},
}};

enum Phase : std::uint8_t { before, write_both, read_new, after };

/// What one epoch says about the arc.
struct Stage {
  Phase phase = before;
  const Layout* from = nullptr;
  const Layout* to = nullptr;

  [[nodiscard]] const Layout& reads() const { return phase < read_new ? *from : *to; }
  [[nodiscard]] bool joint() const { return phase == write_both || phase == read_new; }
};

struct Write {
  Request request;
  int epoch = 0;
  Groups groups;
  bool sloppy = false;
  Bits votes = 0;
  Bits hinted = 0;  ///< The votes that were hints.
  int hints_left = 0;
  bool acknowledged = false;
};

struct Hint {
  int write = 0;
  int target = 0;
  int holder_region = 0;
};

class ChangeWalk {
 public:
  ChangeWalk(Variant variant, Random& random, Story& story)
      : variant_(variant),
        random_(random),
        story_(story),
        texts_(changes[random.below(changes.size())]),
        old_(texts_[0]),
        new_(texts_[1]),
        nodes_(old_.nodes | new_.nodes),
        stages_{{before, &old_, &new_}} {
    for (int left = below(random, count(nodes_) / 2 + 1); left > 0; --left)
      distant_ |= bit(any_of(random, nodes_));
  }

  /// Returns whether the change has completed.
  bool run() {
    story_.step([&] { return std::string(texts_[0]) + " becomes " + std::string(texts_[1]); });
    for (int step = 0; step < 600 && age_ < 60 && !story_.failed(); ++step) {
      act();
      if (stages_.back().phase == after) ++age_;
    }
    distant_ = 0;
    for (std::size_t i = hints_.size(); i-- > 0;) deliver_hint(i, epoch());
    story_.require(hints_.empty(), "a hint can never be delivered");
    return stages_.back().phase == after;
  }

 private:
  [[nodiscard]] bool flawed(Flaw flaw) const { return variant_.flaw == flaw; }
  [[nodiscard]] int epoch() const { return static_cast<int>(stages_.size()) - 1; }
  bool one_in(int chances) { return below(random_, chances) == 0; }
  bool reaches(int node) { return !has(distant_, node) || one_in(10); }
  int recent_epoch() { return std::max(0, epoch() - (one_in(2) ? 0 : below(random_, 3))); }

  void act() {
    switch (below(random_, 8)) {
      case 0:
        return begin_write();
      case 1:
      case 2:
        return replicate();
      case 3:
        return learn();
      case 4:
      case 5:
        return pull();
      case 6:
        return aborts_ < variant_.aborts && epoch() > 0 && one_in(6) ? abort() : advance();
      default:
        if (!hints_.empty()) deliver_hint(random_.below(hints_.size()), recent_epoch());
    }
  }

  void begin_write() {
    // The budget grows with the epochs, so that every phase gets writes.
    if (std::ssize(writes_) >= std::min(64, 8 * (epoch() + 1))) return;
    const Request request = all_requests[random_.below(all_requests.size())];
    const int started = recent_epoch();
    const Stage& stage = stages_[started];
    Groups groups = stage.reads().groups(request);
    const bool local = request.scope == Scope::local;
    const bool forwarded = local && (stage.reads().nodes & nodes_in(request.origin)) == 0;
    if (flawed(Flaw::forward_to_nearest) && forwarded)
      groups = {stage.reads().lists[random_.below(stage.reads().lists.size())]};
    if (stage.joint() && !(flawed(Flaw::forwarded_write_not_joint) && forwarded)) {
      const Layout& other = stage.phase == write_both ? *stage.to : *stage.from;
      for (const Bits group : other.groups(request)) groups.push_back(group);
    }
    writes_.push_back({request, started, groups, variant_.hints && one_in(2)});
  }

  /// The fence. A node that is behind waits for the request's epoch.
  bool admits(int node, int started) {
    if (view_[node] > started) return false;
    view_[node] = started;
    return true;
  }

  void store(int node, int write, int started) {
    if (((holds_[node] >> write) & 1) != 0) return;
    holds_[node] |= std::uint64_t{1} << write;
    story_.step([&] {
      return names_of(bit(node)) + " stores write " + std::to_string(write) + " of epoch " +
             std::to_string(started);
    });
  }

  void replicate() {
    if (writes_.empty()) return;
    const int number = std::max(0, static_cast<int>(writes_.size()) - 1 - below(random_, 3));
    Write& write = writes_[number];
    for (int left = 1 + below(random_, 12); left > 0 && !write.acknowledged; --left) {
      const Bits group = write.groups[random_.below(write.groups.size())];
      if (has_majority(group, write.votes)) continue;
      const int node = any_of(random_, group & ~write.votes);
      int started = write.epoch;
      if (flawed(Flaw::relay_renews_epoch) && (write.votes & nodes_in(region_of(node))) != 0)
        started =
            std::max(started, view_[any_of(random_, write.votes & nodes_in(region_of(node)))]);
      if (write.sloppy && one_in(2)) {
        store_hint(number, node);
      } else if (reaches(node) && admits(node, started)) {
        store(node, number, started);
        write.votes |= bit(node);
      }
      if (!met(write.groups, write.votes)) continue;
      write.acknowledged = true;
      story_.step([&] {
        return "write " + std::to_string(number) + ", " + write.request.text() +
               ", is acknowledged";
      });
      check(number);
    }
  }

  void store_hint(int number, int target) {
    Write& write = writes_[number];
    const Stage& stage = stages_[write.epoch];
    const Bits owners = stage.joint() ? nodes_ : stage.reads().nodes;
    int region = region_of(target);
    const int last = region_count - 1;
    if (flawed(Flaw::hint_in_any_region) && (owners & nodes_in(last)) == 0) region = last;
    if (flawed(Flaw::hint_counts_elsewhere)) region = region_of(any_of(random_, owners));
    story_.step([&] {
      return std::string("a fallback node in ") + region_letters[region] + " stores write " +
             std::to_string(number) + " for " + names_of(bit(target));
    });
    story_.require((owners & nodes_in(region)) != 0,
                   "a hint is stored outside the bucket's regions");
    hints_.push_back({number, target, region});
    write.votes |= bit(target);
    write.hinted |= bit(target);
    ++write.hints_left;
  }

  /// Where a hint must be before it is deleted. No groups: it is simply deleted.
  [[nodiscard]] Groups route(const Hint& hint, int started) const {
    const Stage& stage = stages_[started];
    if (!stage.joint() && started == writes_[hint.write].epoch) return {bit(hint.target)};
    const int region = region_of(hint.target);
    const Layout& layout = stage.reads();
    if (flawed(Flaw::hint_ignores_past_move) && !stage.joint() && has(layout.nodes, hint.target))
      return {bit(hint.target)};
    if ((layout.nodes & nodes_in(region)) == 0 && !stage.joint()) {
      if (flawed(Flaw::hint_dropped_with_region)) return {};
      if (flawed(Flaw::hint_never_leaves)) return {0};
      if (flawed(Flaw::hint_to_one_owner)) return {bit(std::countr_zero(layout.nodes))};
    }
    const Request as{region, flawed(Flaw::hint_to_whole_list) ? Scope::global : Scope::local};
    Groups groups = layout.groups(as);
    if (stage.phase == write_both && !flawed(Flaw::hint_ignores_move))
      groups.push_back(stage.to->groups(as).front());
    return groups;
  }

  void deliver_hint(std::size_t index, int started) {
    const Hint hint = hints_[index];
    started = std::max(started, writes_[hint.write].epoch);
    const Groups groups = route(hint, started);
    Bits takers = 0;
    for (const Bits group : groups) {
      for (Bits left = group; left != 0 && !has_majority(group, takers);) {
        const int node = any_of(random_, left);
        left &= ~bit(node);
        if (!reaches(node) || !admits(node, started)) continue;
        store(node, hint.write, started);
        takers |= bit(node);
      }
    }
    if (!met(groups, takers)) return;
    story_.step([&] {
      return "the hint of write " + std::to_string(hint.write) + " for " +
             names_of(bit(hint.target)) + " is deleted";
    });
    hints_.erase(hints_.begin() + static_cast<std::ptrdiff_t>(index));
    --writes_[hint.write].hints_left;
    check(hint.write);
  }

  void learn() {
    const int node = any_of(random_, nodes_);
    if (!reaches(node) || view_[node] == epoch()) return;
    view_[node] = epoch();
    story_.step([&] { return names_of(bit(node)) + " learns the epoch"; });
  }

  /// Do only owners move, while the property `regions` stays the same?
  [[nodiscard]] bool same_regions() const {
    return std::ranges::equal(old_.lists, new_.lists, [](Bits one, Bits other) {
      return count(one) == count(other) &&
             region_of(std::countr_zero(one)) == region_of(std::countr_zero(other));
    });
  }

  [[nodiscard]] Bits receivers() const {
    const Stage& stage = stages_.back();
    const bool arrivals = same_regions() || flawed(Flaw::only_arrivals_receive) ||
                          (flawed(Flaw::abort_only_arrivals) && stage.to == &old_);
    return stage.to->nodes & ~(arrivals ? stage.from->nodes : 0);
  }

  [[nodiscard]] Groups coverage(int receiver) const {
    Scope scope = flawed(Flaw::cover_whole_list) ? Scope::global : Scope::each;
    if (flawed(Flaw::cover_own_region) ||
        (flawed(Flaw::replacement_covers_own_region) && same_regions()))
      scope = Scope::local;
    return stages_.back().from->groups({region_of(receiver), scope});
  }

  void pull() {
    if (stages_.back().phase != write_both || receivers() == 0) return;
    const int receiver = any_of(random_, receivers());
    for (const Bits group : coverage(receiver)) {
      for (int turn = 0; turn < 3 && !has_majority(group, sources_[receiver]); ++turn) {
        const int source = any_of(random_, group);
        if (!reaches(source)) continue;
        if (!flawed(Flaw::clock_before_fence)) view_[source] = epoch();
        copy(receiver, source);
        sources_[receiver] |= bit(source);
      }
    }
    if (!flawed(Flaw::second_hand_coverage)) return;
    const int peer = any_of(random_, receivers());
    copy(receiver, peer);
    if (sources_[peer] != 0) sources_[receiver] = nodes_;
  }

  void copy(int receiver, int source) {
    holds_[receiver] |= holds_[source];
    story_.step([&] { return names_of(bit(receiver)) + " covers " + names_of(bit(source)); });
  }

  /// The nodes that admit a request of this epoch.
  [[nodiscard]] Bits admitting(int started) const {
    Bits nodes = 0;
    for (int node = 0; node < node_count; ++node)
      if (view_[node] <= started) nodes |= bit(node);
    return nodes;
  }

  [[nodiscard]] bool phase_is_done() const {
    const Stage& stage = stages_.back();
    if (stage.phase == before) return writes_.size() >= 5;
    if (stage.phase == write_both) {
      for (int node = 0; node < node_count; ++node)
        if (has(receivers(), node) && !met(coverage(node), sources_[node])) return false;
      return true;
    }
    const Bits unconfirmed = admitting(confirm_epoch_ - 1);
    if (flawed(Flaw::confirm_whole_list)) return !has_majority(stage.from->nodes, unconfirmed);
    return std::ranges::none_of(stage.from->lists,
                                [&](Bits list) { return has_majority(list, unconfirmed); });
  }

  void advance() {
    const Stage stage = stages_.back();
    if (stage.phase == after || !phase_is_done()) return;
    enter({static_cast<Phase>(stage.phase + 1), stage.from, stage.to}, "the change advances");
  }

  void abort() {
    const Stage stage = stages_.back();
    ++aborts_;
    const Phase phase = flawed(Flaw::abort_at_once) ? after : static_cast<Phase>(3 - stage.phase);
    enter({phase, stage.to, stage.from}, "the change is aborted");
  }

  void enter(Stage stage, std::string_view why) {
    constexpr std::array names{"before", "write_both", "read_new", "after"};
    stages_.push_back(stage);
    age_ = 0;
    if (!flawed(Flaw::abort_keeps_coverage)) sources_ = {};
    if (stage.phase == read_new && !(flawed(Flaw::abort_keeps_confirmations) && confirm_epoch_ > 0))
      confirm_epoch_ = epoch();
    story_.step([&] {
      return std::string(why) + ": epoch " + std::to_string(epoch()) + " is " + names[stage.phase];
    });
    for (int number = 0; number < std::ssize(writes_); ++number) check(number);
  }

  /// Called when a write is acknowledged, a hint is deleted or an epoch begins. Other steps only
  /// make fewer reads miss.
  void check(int number) {
    const Write& write = writes_[number];
    if (!write.acknowledged) return;
    Bits holders = 0;
    for (int node = 0; node < node_count; ++node)
      if (((holds_[node] >> number) & 1) != 0) holders |= bit(node);
    if (write.hinted != 0) return check_hinted(number, holders);
    for (int started = 0; started <= epoch(); ++started) {
      const Bits blind = admitting(started) & ~holders;
      for (const Request read : all_requests) {
        if (!stages_[started].reads().misses(write.request, read, blind)) continue;
        story_.step([&] {
          return "a read, " + read.text() + " in epoch " + std::to_string(started) +
                 ", misses write " + std::to_string(number);
        });
        story_.require(false, "a strict read misses a write");
      }
    }
  }

  void check_hinted(int number, Bits holders) {
    const Write& write = writes_[number];
    if (write.hints_left > 0) {
      Bits misplaced = 0;
      for (const Hint& hint : hints_)
        if (hint.write == number && hint.holder_region != region_of(hint.target))
          misplaced |= bit(hint.target);
      story_.require(
          write.request.scope == Scope::global || met(write.groups, write.votes & ~misplaced),
          "a region's quorum depends on a disk in another region");
      return;
    }
    const Layout& layout = stages_.back().reads();
    const auto is_safe = [&](Bits list) { return has_majority(list, holders); };
    const int origin = write.request.origin;
    const bool own = write.request.scope == Scope::local && covers(nodes_in(origin), write.hinted);
    story_.require(
        own ? is_safe(layout.serving(origin)) : std::ranges::any_of(layout.lists, is_safe),
        "a write lacks its regional majority after its hints are gone");
  }

  Variant variant_;
  Random& random_;
  Story& story_;
  std::array<std::string_view, 2> texts_;
  Layout old_, new_;
  Bits nodes_;
  Bits distant_ = 0;           ///< Rarely reached.
  std::vector<Stage> stages_;  ///< By epoch.
  std::array<int, node_count> view_{};
  std::array<std::uint64_t, node_count> holds_{};
  std::array<Bits, node_count> sources_{};  ///< Whose fence clocks a receiver covers.
  std::vector<Write> writes_;
  std::vector<Hint> hints_;
  int confirm_epoch_ = 0;
  int aborts_ = 0;
  int age_ = 0;  ///< Steps spent in `after`.
};

auto walks(Flaw flaw, int aborts = 0, bool hints = false) {
  return [variant = Variant{flaw, aborts, hints}](Effort effort) {
    std::uint64_t completed = 0;
    Outcome outcome = walk_randomly(effort, [&](Random& random, Story& story) {
      if (ChangeWalk(variant, random, story).run()) ++completed;
    });
    // Rules that never let a change finish would satisfy every other invariant.
    if (outcome.violation.empty() && effort.walks >= 100 && completed < effort.walks / 2)
      outcome.violation = "most changes do not complete";
    return outcome;
  };
}

}  // namespace

Experiments change_experiments() {
  using enum Flaw;
  constexpr std::string_view missed = "read misses", minority = "lacks its regional majority";
  return {
      {"region-changes", "", walks(none)},
      {"cover-whole-list", missed, walks(cover_whole_list)},
      {"cover-own-region", missed, walks(cover_own_region)},
      {"replacement-covers-own-region", missed, walks(replacement_covers_own_region)},
      {"clock-before-fence", missed, walks(clock_before_fence)},
      {"second-hand-coverage", missed, walks(second_hand_coverage)},
      {"only-arrivals-receive", missed, walks(only_arrivals_receive)},
      {"forwarded-write-not-joint", missed, walks(forwarded_write_not_joint)},
      {"confirm-whole-list", missed, walks(confirm_whole_list)},
      {"forward-to-nearest", missed, walks(forward_to_nearest)},
      {"relay-renews-epoch", missed, walks(relay_renews_epoch)},
      {"region-aborts", "", walks(none, 3)},
      {"abort-at-once", missed, walks(abort_at_once, 1)},
      {"abort-keeps-coverage", missed, walks(abort_keeps_coverage, 2)},
      {"abort-keeps-confirmations", missed, walks(abort_keeps_confirmations, 1)},
      {"abort-only-arrivals", missed, walks(abort_only_arrivals, 1)},
      {"region-hints", "", walks(none, 2, true)},
      {"hint-in-any-region", "outside the bucket's regions", walks(hint_in_any_region, 0, true)},
      {"hint-counts-elsewhere", "disk in another region", walks(hint_counts_elsewhere, 0, true)},
      {"hint-to-whole-list", minority, walks(hint_to_whole_list, 0, true)},
      {"hint-ignores-move", minority, walks(hint_ignores_move, 0, true)},
      {"hint-ignores-past-move", minority, walks(hint_ignores_past_move, 0, true)},
      {"hint-never-leaves", "never be delivered", walks(hint_never_leaves, 0, true)},
      {"hint-dropped-with-region", minority, walks(hint_dropped_with_region, 0, true)},
      {"hint-to-one-owner", minority, walks(hint_to_one_owner, 0, true)},
  };
}

}  // namespace ouro::replication_model::regions
