#include "kv/model/log_summary.hpp"

#include "base/coding.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr char log_summary_version = 1;

DotSet longest_intervals(const DotSet& dots, std::size_t count) {
  std::vector<Interval> intervals(dots.intervals().begin(), dots.intervals().end());
  std::ranges::stable_sort(intervals, std::greater(),
                           [](const Interval& each) { return each.last - each.first; });
  DotSet longest;
  for (const Interval& interval : std::span(intervals).first(count)) longest.add(interval);
  return longest;
}

DotSet intervals_that_intersect(const DotSet& dots, const DotSet& other) {
  DotSet found;
  for (const Interval& interval : dots.intervals()) {
    DotSet one;
    one.add(interval);
    if (one.intersects(other)) found.add(interval);
  }
  return found;
}

void put_numbered_sets(std::string& out, const std::map<std::uint64_t, DotSet>& sets) {
  put_varint(out, sets.size());
  for (const auto& [number, dots] : sets) {
    put_varint(out, number);
    dots.encode(out);
  }
}

bool read_numbered_sets(Reader& reader, std::size_t count_max,
                        std::map<std::uint64_t, DotSet>& sets) {
  for (std::uint64_t left = reader.varint_up_to(count_max); left > 0; --left) {
    const std::uint64_t number = reader.varint();
    Result<DotSet> dots = DotSet::decode(reader);
    if (!dots || !sets.emplace(number, *std::move(dots)).second) return false;
  }
  return reader.ok();
}

DotSet union_of_hours(const std::map<LogSummary::Hour, DotSet>& logged) {
  DotSet dots;
  for (const auto& [hour, of_hour] : logged) dots.add(of_hour);
  return dots;
}

}  // namespace

void LogSummary::add_logged(const DotSet& dots, Hour hour) {
  const DotSet added = dots.difference(union_of_hours(logged));
  if (added.empty()) return;
  // After the clock was set back, prune() must not take the newest dots for the oldest.
  if (!logged.empty()) hour = std::max(hour, logged.rbegin()->first);
  logged[hour].add(added);
}

void LogSummary::add_trimmed(BucketHash bucket, const Dot& dot) {
  trimmed[bucket].add(Interval{dot.actor, 1, dot.counter});
}

void LogSummary::merge(const LogSummary& other) {
  for (const auto& [hour, dots] : other.logged) logged[hour].add(dots);
  for (const auto& [bucket, dots] : other.trimmed) trimmed[bucket].add(dots);
}

void LogSummary::prune() {
  const auto has_no_dots = [](const auto& entry) { return entry.second.empty(); };
  std::erase_if(logged, has_no_dots);
  while (logged.size() > hours_max) logged.erase(logged.begin());
  for (auto& [hour, dots] : logged)
    if (dots.interval_count() > intervals_per_hour_max)
      dots = longest_intervals(dots, intervals_per_hour_max / 2);
  const DotSet all = union_of_hours(logged);
  for (auto& [bucket, dots] : trimmed) dots = intervals_that_intersect(dots, all);
  std::erase_if(trimmed, has_no_dots);
  while (trimmed.size() > trimmed_max) {
    const auto last = trimmed.extract(std::prev(trimmed.end()));
    trimmed[bucket_tag(last.key())].add(last.mapped());
  }
}

LogSummary LogSummary::restricted_to(const DotSet& dots) const {
  LogSummary part = *this;
  for (auto& [hour, of_hour] : part.logged) of_hour = of_hour.intersection(dots);
  part.prune();
  return part;
}

DotSet LogSummary::unrelated_to(BucketHash bucket) const {
  DotSet dots = union_of_hours(logged);
  for (const BucketHash key : {bucket, BucketHash{bucket_tag(bucket)}})
    if (const auto lost = trimmed.find(key); lost != trimmed.end()) dots.subtract(lost->second);
  return dots;
}

DotSet LogSummary::unrelated_to_tags(std::span<const BucketTag> tags) const {
  DotSet dots = union_of_hours(logged);
  for (const auto& [bucket, lost] : trimmed)
    if (std::ranges::binary_search(tags, bucket_tag(bucket))) dots.subtract(lost);
  return dots;
}

std::string LogSummary::encode() const {
  if (logged.empty()) return {};
  std::string bytes(1, log_summary_version);
  put_numbered_sets(bytes, logged);
  put_numbered_sets(bytes, trimmed);
  return bytes;
}

std::optional<LogSummary> LogSummary::decode(std::string_view bytes) {
  Reader reader(bytes);
  LogSummary summary;
  if (reader.fixed<char>() != log_summary_version ||
      !read_numbered_sets(reader, hours_max, summary.logged) ||
      !read_numbered_sets(reader, trimmed_max, summary.trimmed) || !reader.finished())
    return std::nullopt;
  return summary;
}

}  // namespace ouro::kv
