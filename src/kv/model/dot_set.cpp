#include "kv/model/dot_set.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::kv {

namespace {

constexpr Boot listed_boots_max = 65'536;

/// All of `interval` comes before `dot`.
bool before(const Interval& interval, const Dot& dot) {
  return interval.actor != dot.actor ? interval.actor < dot.actor : interval.last < dot.counter;
}

/// All of `a` comes before `b` begins.
bool before(const Interval& a, const Interval& b) {
  if (b.closed()) return a.actor.node < b.actor.node;
  return before(a, Dot{b.actor, b.first});
}

bool begins_before(const Interval& a, const Interval& b) {
  if (a.actor.node != b.actor.node) return a.actor.node < b.actor.node;
  if (a.closed() || b.closed()) return a.closed() && !b.closed();
  return a < b;
}

/// Everything of one boot.
bool whole(const Interval& interval) { return interval.first <= 1 && interval.last == counter_max; }

/// Everything of the node up to the end of a boot.
bool from_the_start(const Interval& interval) {
  return interval.closed() || (whole(interval) && interval.actor.boot == 0);
}

bool includes(const Interval& a, const Interval& b) {
  if (a.actor.node != b.actor.node) return false;
  if (a.closed()) return a.actor.boot >= b.actor.boot;
  return a.actor == b.actor && a.first <= b.first && a.last >= b.last;
}

/// What two intervals that meet have in common.
Interval common(const Interval& a, const Interval& b) {
  if (a.closed() && b.closed()) return a.actor < b.actor ? a : b;
  if (a.closed() || b.closed()) return a.closed() ? b : a;
  return {a.actor, std::max(a.first, b.first), std::min(a.last, b.last)};
}

/// The first interval that ends at or after `dot`.
std::vector<Interval>::const_iterator find(const std::vector<Interval>& intervals, const Dot& dot) {
  return std::partition_point(intervals.begin(), intervals.end(),
                              [&](const Interval& interval) { return before(interval, dot); });
}

/// A closed beginning of which `hole` takes something away: what is left before the hole, then the
/// boots that are left one by one, still without any hole.
std::vector<Interval> opened(const Interval& closed, const Interval& hole) {
  const Actor& last = closed.actor;
  std::vector<Interval> parts;
  std::uint64_t boot = hole.actor.boot;  // wide, to end behind the last one
  if (boot + listed_boots_max < last.boot) return {closed};
  if (!hole.closed() && boot > 1)
    parts.push_back({{last.node, static_cast<Boot>(boot - 1)}, 0, counter_max});
  if (!hole.closed() && boot == 1) parts.push_back({{last.node, 0}, 1, counter_max});
  if (hole.closed()) ++boot;
  for (; boot <= last.boot; ++boot)
    parts.push_back({{last.node, static_cast<Boot>(boot)}, 1, counter_max});
  return parts;
}

}  // namespace

bool DotSet::joins(const Interval& last, const Interval& next) {
  if (last.actor.node != next.actor.node) return false;
  if (last.closed() && next.actor.boot <= last.actor.boot) return true;
  if (next.closed()) return true;
  if (last.actor == next.actor) return next.first <= last.last + 1;
  return from_the_start(last) && whole(next) && next.actor.boot == last.actor.boot + 1;
}

void DotSet::append(std::vector<Interval>& out, const Interval& next) {
  if (out.empty() || !joins(out.back(), next)) {
    out.push_back(next);
    return;
  }
  const Interval last = out.back();
  if (last.closed() || last.actor != next.actor) {
    out.back() = {std::max(last.actor, next.actor), 0, counter_max};
    return;
  }
  out.pop_back();
  const Interval joined{last.actor, last.first, std::max(last.last, next.last)};
  // A boot that is whole now may continue what is before it.
  if (whole(joined) && !whole(last)) return append(out, joined);
  out.push_back(joined);
}

DotSet::DotSet(std::initializer_list<Dot> dots) {
  for (const Dot& dot : dots) add(dot);
}

void DotSet::add(Dot dot) { add(Interval{dot.actor, dot.counter, dot.counter}); }

void DotSet::add(const Interval& interval) {
  if (interval.closed()) return add_closed(interval.actor);
  check(well_formed({interval.actor, interval.first}));
  check(interval.first <= interval.last && interval.last <= counter_max);
  // One counter earlier, so that an interval that ends just before is joined.
  const auto from = intervals_.begin() +
                    (find(intervals_, {interval.actor, interval.first - 1}) - intervals_.begin());
  if (from != intervals_.end() && includes(*from, interval)) return;
  auto to = from;
  Interval joined = interval;
  while (to != intervals_.end() && to->actor == interval.actor && to->first <= interval.last + 1) {
    joined.first = std::min(joined.first, to->first);
    joined.last = std::max(joined.last, to->last);
    ++to;
  }
  if (whole(joined)) {  // perhaps it continues a closed beginning
    DotSet boot;
    boot.intervals_.push_back(joined);
    return add(boot);
  }
  if (from == to) {
    intervals_.insert(from, joined);
  } else {
    *from = joined;
    intervals_.erase(from + 1, to);
  }
}

void DotSet::add_closed(const Actor& last) {
  check(last.node != NodeId{} && last.boot != 0);
  DotSet closed;
  closed.intervals_.push_back({last, 0, counter_max});
  add(closed);
}

void DotSet::add(const DotSet& other) {
  if (other.empty() || covers(other)) return;
  std::vector<Interval> joined;
  joined.reserve(intervals_.size() + other.intervals_.size());
  auto left = intervals_.begin();
  auto right = other.intervals_.begin();
  while (left != intervals_.end() || right != other.intervals_.end()) {
    const bool take_left = right == other.intervals_.end() ||
                           (left != intervals_.end() && begins_before(*left, *right));
    append(joined, take_left ? *left++ : *right++);
  }
  intervals_ = std::move(joined);
}

void DotSet::subtract(const DotSet& other) {
  if (intersects(other)) *this = difference(other);
}

DotSet DotSet::difference(const DotSet& other) const {
  DotSet result;
  auto hole = other.intervals_.begin();
  const auto cut = [&](Interval left) {
    while (hole != other.intervals_.end() && before(*hole, left)) ++hole;
    // The last hole may reach into the next interval: it is looked at again.
    for (; hole != other.intervals_.end() && !before(left, *hole); ++hole) {
      if (left.closed()) break;
      if (left.first < hole->first)
        result.intervals_.push_back({left.actor, left.first, hole->first - 1});
      left.first = hole->last + 1;
      if (left.first > left.last) break;
    }
    if (left.first <= left.last) result.intervals_.push_back(left);
  };
  for (const Interval& left : intervals_) {
    while (hole != other.intervals_.end() && before(*hole, left)) ++hole;
    const bool opens = left.closed() && hole != other.intervals_.end() && !before(left, *hole);
    if (!opens) {
      cut(left);
    } else if (!includes(*hole, left)) {
      const std::vector<Interval> parts = opened(left, *hole);
      for (const Interval& part : parts) cut(part);
    }
  }
  return result;
}

DotSet DotSet::intersection(const DotSet& other) const {
  DotSet result;
  auto left = intervals_.begin();
  auto right = other.intervals_.begin();
  while (left != intervals_.end() && right != other.intervals_.end()) {
    if (before(*left, *right)) {
      ++left;
    } else if (before(*right, *left)) {
      ++right;
    } else {
      result.intervals_.push_back(common(*left, *right));
      before(*left, Dot{right->actor, right->last}) ? ++left : ++right;
    }
  }
  return result;
}

bool DotSet::contains(const Dot& dot) const {
  const auto at = find(intervals_, dot);
  return at != intervals_.end() && includes(*at, {dot.actor, dot.counter, dot.counter});
}

bool DotSet::covers(const DotSet& other) const {
  auto mine = intervals_.begin();
  for (const Interval& theirs : other.intervals_) {
    while (mine != intervals_.end() && before(*mine, theirs)) ++mine;
    if (mine == intervals_.end() || !includes(*mine, theirs)) return false;
  }
  return true;
}

bool DotSet::intersects(const DotSet& other) const {
  auto left = intervals_.begin();
  auto right = other.intervals_.begin();
  while (left != intervals_.end() && right != other.intervals_.end()) {
    if (before(*left, *right))
      ++left;
    else if (before(*right, *left))
      ++right;
    else
      return true;
  }
  return false;
}

std::uint64_t DotSet::dot_count() const noexcept {
  std::uint64_t sum = 0;
  for (const Interval& interval : intervals_) {
    const std::uint64_t count = interval.last - interval.first + 1;
    if (interval.closed()) return std::numeric_limits<std::uint64_t>::max();
    if (count > std::numeric_limits<std::uint64_t>::max() - sum)
      return std::numeric_limits<std::uint64_t>::max();
    sum += count;
  }
  return sum;
}

std::uint64_t DotSet::last_counter(const Actor& actor) const {
  if (contains({actor, counter_max})) return counter_max;
  const auto after =
      std::partition_point(intervals_.begin(), intervals_.end(),
                           [&](const Interval& interval) { return interval.actor <= actor; });
  if (after == intervals_.begin() || (after - 1)->actor != actor) return 0;
  return (after - 1)->last;
}

std::uint64_t DotSet::hash() const {
  std::string bytes;
  encode(bytes);
  return hash64(bytes);
}

}  // namespace ouro::kv
