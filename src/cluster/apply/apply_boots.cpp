// The closing of boots that ended (rule R14 of the replication model): metadata of arcs only.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/counter_slots.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <tuple>
#include <utility>

namespace ouro::cluster {

std::map<NodeId, Boot> ended_boots(const State& state) {
  std::map<NodeId, Boot> ended;
  for (const auto& [node, member] : state.members)
    if (member.boot > 1) ended[node] = member.boot - 1;
  for (const auto& [node, removed] : state.removed) ended[node] = std::numeric_limits<Boot>::max();
  return ended;
}

bool has_unclosed_boots(const State& state) {
  return ended_boots(state) != state.closing.closed.up_to;
}

namespace apply_parts {
namespace {

/// Do the digests say more of the proof, or begin it anew?
Status check_digests(const State& state, const std::vector<ArcDigest>& digests) {
  const auto wrong = [](const std::string& why) {
    return refuse(ErrorCode::invalid_argument, "the digests " + why);
  };
  const std::vector<ArcDigest>& proof = state.closing.proof;
  if (digests.empty()) return wrong("are missing");
  const ring::Arc first = digests.front().arc;
  if (first != 0 && (proof.empty() || first != proof.back().arc + 1))
    return wrong("do not continue from the previous ones");
  const auto in_order = [](const ArcDigest& a, const ArcDigest& b) {
    return std::tie(a.arc, a.n) < std::tie(b.arc, b.n) && b.arc <= a.arc + 1;
  };
  const auto later = std::ranges::adjacent_find(digests, std::not_fn(in_order));
  if (later != digests.end() || digests.back().arc >= state.arc_count())
    return wrong("are out of order, omit an arc, or refer to an unknown arc");
  return {};
}

}  // namespace

void fence_all(State& state) {
  state.changed_at.assign(state.changed_at.size(), state.epoch);
  if (!state.change) return;
  // Arcs on their way go on in new sessions; what their receivers have they need not get again.
  for (ArcMove& move : state.change->arcs) {
    if (move.session == 0) continue;
    move.session = state.epoch;
    if (move.phase == ArcPhase::write_both) move.covered.clear();
  }
}

Result<Applied> carry_out(State& state, const SealBoots&, const Origin& origin) {
  if (state.change)
    return refuse(ErrorCode::busy,
                  "a topology change is running: boots are closed after it finishes");
  const bool unclosed = has_unclosed_boots(state);
  if (!unclosed && !supports(state.feature_level, Feature::lost_dot_closing))
    return already(state, "all ended boots are already closed");

  const Epoch epoch = begin(state);
  fence_all(state);
  // A rebuilt node needs the fence alone (kv/rebuild/lost_dot_closer.hpp).
  if (!unclosed) return told(state, origin, "cleanup of version metadata after a rebuild began");
  state.closing.sealed = epoch;
  state.closing.sealing = ended_boots(state);
  state.closing.proof.clear();
  return told(state, origin, "cleanup of version metadata after node restarts began");
}

Result<Applied> carry_out(State& state, const CloseBoots& close, const Origin& origin) {
  Closing& closing = state.closing;
  if (close.sealed == 0 || closing.sealed != close.sealed)
    return refuse(ErrorCode::stale_epoch, "seal " + std::to_string(close.sealed) +
                                              " is obsolete: reload the cluster state");
  const bool fenced_since = std::ranges::any_of(
      state.changed_at, [&](Epoch changed) { return changed > closing.sealed; });
  if (state.change || fenced_since)
    return refuse(ErrorCode::stale_epoch,
                  "the owners of arcs changed since the seal: seal the boots again");
  if (const Status valid = check_digests(state, close.digests); !valid) return valid.error();

  const Epoch epoch = begin(state);
  if (close.digests.front().arc == 0) closing.proof.clear();
  std::ranges::copy(close.digests, std::back_inserter(closing.proof));
  if (closing.proof.back().arc + 1 < state.arc_count())
    return untold(state, "part of the proof that node boots have ended");
  closing.closed = {epoch, std::exchange(closing.sealing, {}), state.arc_count(),
                    std::exchange(closing.proof, {})};
  closing.sealed = 0;
  return told(state, origin, "cleanup of version metadata after node restarts finished");
}

Result<Applied> carry_out(State& state, const RetireSlots& retire, const Origin&) {
  if (retire.first > first_slot_max)
    return refuse(ErrorCode::invalid_argument,
                  "counter slots cannot start above " + std::to_string(first_slot_max));
  const std::string what = "counter slots start at " + std::to_string(retire.first);
  if (retire.first == state.first_slot) return already(state, what);
  begin(state);
  state.first_slot = retire.first;
  state.counter_slots.clear();
  // The lost entries may also have founded shards, whose Raft group ids must not be used again.
  constexpr Era skipped_eras = 1024;
  if (!state.strong.empty() && supports(state.feature_level, Feature::shard_growth))
    state.era += std::min(skipped_eras, (era_max - state.era) / 2);
  return untold(state, what);
}

}  // namespace apply_parts
}  // namespace ouro::cluster
