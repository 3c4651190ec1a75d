// Every set of replicas that can acknowledge a write, against every set that a read, a backup, a
// refill or `cluster lost` relies on.
#include "region_experiments.hpp"
#include "region_layout.hpp"

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  backup_whole_list,
  refill_whole_list,
  refill_own_region,
  refill_one_remote,
  lost_whole_list,
  lost_covers_regions_only,
};

/// An acknowledged write. The worst sources are always all the nodes that lack it.
struct Case {
  const Layout& layout;
  Request write;
  Bits holders = 0;
  Flaw flaw = Flaw::none;

  [[nodiscard]] Bits blind() const { return layout.nodes & ~holders; }

  [[nodiscard]] bool blind_sources_suffice(Bits group, int node) const {
    const int needed = std::min(count(group & ~bit(node)), count(group) - count(group) / 2);
    return count(group & blind()) >= needed;
  }

  /// Can the node finish a refill without the write, and then count for reads of this scope?
  [[nodiscard]] bool refill_misses(int node, Scope scope) const {
    const Bits own = layout.serving(region_of(node));
    const bool whole = blind_sources_suffice(layout.nodes, node);
    if (flaw == Flaw::refill_whole_list) return whole;
    if (scope == Scope::global && flaw != Flaw::refill_own_region && !whole) return false;
    if (count(own) > 1) return blind_sources_suffice(own, node);
    if (flaw == Flaw::refill_one_remote) return blind() != 0;
    return std::ranges::any_of(
        layout.lists, [&](Bits list) { return list != own && blind_sources_suffice(list, node); });
  }

  [[nodiscard]] bool missed_after_refill() const {
    for (int node = 0; node < node_count; ++node) {
      if (!has(holders, node)) continue;
      // Nothing can save a write whose quorum was this one disk.
      if (met(layout.groups(write), bit(node))) continue;
      for (const Request read : all_requests)
        if (refill_misses(node, read.scope) && layout.misses(write, read, blind() | bit(node)))
          return true;
    }
    return false;
  }

  [[nodiscard]] bool loss_is_refused() const {
    const auto has_quorum = [&](Bits list) { return has_majority(list, holders); };
    return has_quorum(layout.nodes) ||
           (flaw != Flaw::lost_whole_list && std::ranges::any_of(layout.lists, has_quorum));
  }

  /// After a region is lost, can the receivers finish without a write that has survived?
  [[nodiscard]] bool missed_after_loss(Bits lost) const {
    const Bits survivors = layout.nodes & ~lost;
    if ((holders & survivors) == 0 || met(layout.groups(write), lost)) return false;
    const Bits sources = survivors & blind();
    for (const Bits list : layout.lists)
      if (list != lost && !has_majority(list, sources)) return false;
    return flaw == Flaw::lost_covers_regions_only ||
           count(sources) >= std::min(count(survivors), majority(layout.nodes));
  }

  [[nodiscard]] std::string_view violation() const {
    for (const Request read : all_requests)
      if (layout.misses(write, read, blind())) return "a strict read misses a write";
    const Scope backup = flaw == Flaw::backup_whole_list ? Scope::global : Scope::each;
    if (met(layout.groups({0, backup}), blind())) return "a backup misses a write";
    if (missed_after_refill()) return "a read misses a write after a refill";
    if (!loss_is_refused()) return "a write is lost without --accept-data-loss";
    for (const Bits lost : layout.lists)
      if (missed_after_loss(lost)) return "the receivers miss a write that outlived its region";
    return {};
  }
};

Outcome check_layouts(Flaw flaw) {
  Outcome outcome{.unit = "cases"};
  for (const std::string_view text :
       {"e123 u123", "e123 u1", "e12 u12", "e12 u12 a1", "e123 u1 a1", "e12345 u12", "e1234 u123",
        "e123 u123 a123", "e12345 u1234 a1"}) {
    const Layout layout(text);
    for (const Request write : all_requests) {
      for (Bits holders = layout.nodes; holders != 0; holders = (holders - 1) & layout.nodes) {
        if (!met(layout.groups(write), holders)) continue;
        ++outcome.explored;
        outcome.violation = Case{layout, write, holders, flaw}.violation();
        if (outcome.violation.empty()) continue;
        outcome.trace = {"the layout is " + std::string(text),
                         "a write, " + write.text() + ", is on " + names_of(holders)};
        return outcome;
      }
    }
  }
  return outcome;
}

auto cases(Flaw flaw) {
  return [flaw](Effort) { return check_layouts(flaw); };
}

}  // namespace

Experiments quorum_experiments() {
  using enum Flaw;
  return {
      {"region-quorums", "", cases(none)},
      {"backup-whole-list", "backup", cases(backup_whole_list)},
      {"refill-whole-list", "refill", cases(refill_whole_list)},
      {"refill-own-region", "refill", cases(refill_own_region)},
      {"refill-one-remote", "refill", cases(refill_one_remote)},
      {"lost-whole-list", "--accept-data-loss", cases(lost_whole_list)},
      {"lost-covers-regions-only", "outlived", cases(lost_covers_regions_only)},
  };
}

}  // namespace ouro::replication_model::regions
