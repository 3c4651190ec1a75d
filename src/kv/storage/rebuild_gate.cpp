#include "kv/storage/rebuild_gate.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <memory>
#include <string>
#include <utility>

namespace ouro::kv {

TokenRange tokens_of(ArcId arc) {
  const ring::Token first = ring::first_token(arc.arc, arc.arc_count());
  return {first, first + (std::numeric_limits<ring::Token>::max() >> arc.bits)};
}

void TokenRanges::add(TokenRange range) {
  remove(range);
  ranges_.insert(std::ranges::upper_bound(ranges_, range.first, {}, &TokenRange::first), range);
}

void TokenRanges::remove(TokenRange range) {
  std::vector<TokenRange> rest;
  for (const TokenRange& each : ranges_) {
    if (each.first < range.first)
      rest.push_back({each.first, std::min(each.last, range.first - 1)});
    if (each.last > range.last) rest.push_back({std::max(each.first, range.last + 1), each.last});
  }
  ranges_ = std::move(rest);
}

bool TokenRanges::overlaps(TokenRange range) const {
  const auto next = std::ranges::lower_bound(ranges_, range.first, {}, &TokenRange::last);
  return next != ranges_.end() && next->first <= range.last;
}

double TokenRanges::share() const {
  double tokens = 0;
  for (const TokenRange& range : ranges_)
    tokens += static_cast<double>(range.last - range.first) + 1;
  return std::ldexp(tokens, -std::numeric_limits<ring::Token>::digits);
}

void RebuildGate::set(TokenRanges ranges, bool sealed) {
  const bool any = !ranges.empty();
  state_.publish(std::make_shared<const State>(State{std::move(ranges), sealed}));
  active_.store(any);
}

void RebuildGate::exempt(std::set<ArcId> arcs) {
  exempt_.publish(std::make_shared<const std::set<ArcId>>(std::move(arcs)));
}

bool RebuildGate::covers(ArcId arc) const {
  if (!active() || !state_.read()->ranges.overlaps(tokens_of(arc))) return false;
  const auto intact = exempt_.read();
  return intact.get() == nullptr || !intact->contains(arc);
}

bool RebuildGate::seals(ArcId arc) const { return covers(arc) && state_.read()->sealed; }

void RebuildGate::set_regional(TokenRanges ranges) {
  const bool any = !ranges.empty();
  regional_.publish(std::make_shared<const TokenRanges>(std::move(ranges)));
  any_regional_.store(any);
}

TokenRanges RebuildGate::regional() const {
  return any_regional_.load() ? *regional_.read() : TokenRanges();
}

bool RebuildGate::is_regional(ArcId arc) const {
  return any_regional_.load() && regional_.read()->overlaps(tokens_of(arc));
}

Status RebuildGate::check(ArcId arc) const {
  if (!covers(arc)) return {};
  return Error{ErrorCode::corruption, "this node is rebuilding arc " + std::to_string(arc.arc) +
                                          " from other replicas after disk corruption"};
}

}  // namespace ouro::kv
