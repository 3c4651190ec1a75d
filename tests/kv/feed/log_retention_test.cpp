#include "kv/replica/log_retention.hpp"

#include "kv/repair/trim_step.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace log_retention_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using namespace std::chrono_literals;

const ArcId arc{1, 3, 4};
constexpr Instant start{1h};
constexpr WallTime hour_us = WallTime{3600} * 1'000'000;
constexpr std::uint32_t mebibyte = 1 << 20;

RetentionPolicy policy_with(const std::string& small = "small") {
  cluster::Settings settings;
  settings.cluster = 7;
  settings.arcs = 4;
  settings.nodes.push_back({NodeId(1), "n1", "10.0.0.1", 7070, 7170, "z", 1});
  cluster::ViewParts parts = cluster::first_view(settings).parts();
  cluster::BucketProperties bucket;
  bucket.watch = true;
  parts.buckets["quiet"] = bucket;
  parts.buckets["busy"] = bucket;
  bucket.history_seconds = 86'400;
  bucket.history_mib = 2;
  parts.buckets["day"] = bucket;
  bucket.history_seconds = 3600;
  bucket.history_mib = 1;
  parts.buckets[small] = bucket;
  return {cluster::View(std::move(parts)), 1};
}

/// The log of one arc, whose rows are released one at a time.
struct Log {
  /// Returns whether the row was removed.
  bool release(std::uint64_t counter, const char* bucket, Duration time, std::uint32_t bytes = 10) {
    const DotSet dots{dot(n0, counter)};
    const std::vector<LoggedRow> rows{{dot(n0, counter), bytes, bucket_hash(bucket)}};
    const auto wall = 1000 * hour_us + static_cast<WallTime>(time / 1us);
    TrimStep step = release_rows({arc, dots, rows, summary, policy}, start + time, wall);
    summary = step.summary;
    for (LogSegment& segment : step.retained) retained.add(std::move(segment));
    return !step.removed.empty();
  }
  RetentionPlan plan(Duration time, const std::set<BucketHash>& shed = {}) const {
    return plan_retention({{arc, &retained}}, policy, mebibyte, start + time, shed);
  }
  DotSet unrelated_to(const char* bucket) const {
    return summary.unrelated_to(bucket_hash(bucket));
  }

  RetentionPolicy policy = policy_with();
  LogSummary summary;
  RetainedRows retained;
};

}  // namespace

TEST_CASE("the row of an unwatched bucket goes at once, and only that bucket misses it") {
  Log log;
  CHECK(log.release(1, "unwatched", 0s));
  CHECK(log.unrelated_to("quiet") == DotSet{dot(n0, 1)});
  CHECK(log.unrelated_to("unwatched").empty());
}

TEST_CASE("each bucket's rows stay for its own retention") {
  Log log;
  CHECK_FALSE(log.release(1, "quiet", 0s));
  CHECK_FALSE(log.release(2, "day", 0s));
  CHECK(log.plan(9min).removals.empty());
  const RetentionPlan::Removal first = log.plan(10min).removals.at(0);
  CHECK(first.buckets == std::set{bucket_hash("quiet")});
  log.retained.remove(first.dots, first.buckets);
  CHECK(log.plan(23h).removals.empty());
  CHECK(log.plan(23h).remaining.at(bucket_hash("day")).age == 23h);
  CHECK(log.plan(24h).removals.at(0).buckets == std::set{bucket_hash("day")});
}

TEST_CASE("a bound removes the oldest rows of the bucket that exceeds it") {
  Log log;
  const bool own_bound = GENERATE(false, true);
  const char* const large = own_bound ? "day" : "busy";
  log.release(1, "quiet", 0s);
  for (int i = 2; i <= 4; ++i) log.release(i, large, i * 1s, own_bound ? mebibyte : 400'000);
  const RetentionPlan plan = log.plan(1min);
  REQUIRE(plan.removals.size() == 1);
  CHECK(plan.removals[0].dots == DotSet{dot(n0, 1), dot(n0, 2)});
  CHECK(plan.removals[0].buckets == std::set{bucket_hash(large)});
  CHECK(plan.short_until.contains(bucket_hash(large)));
}

TEST_CASE("a full disk sheds the oldest rows of a large history, and spares a small one") {
  Log log;
  log.release(1, "quiet", 0s);
  for (int i = 2; i <= 9; ++i) log.release(i, "day", i * 1s, 200'000);
  CHECK(log.plan(1min, {bucket_hash("busy")}).removals.empty());
  const RetentionPlan plan = log.plan(1min, {bucket_hash("quiet"), bucket_hash("day")});
  REQUIRE(plan.removals.size() == 1);
  CHECK(plan.removals[0].dots.contains(dot(n0, 2)));
  CHECK(plan.removals[0].buckets == std::set{bucket_hash("day")});
  CHECK(plan.short_until.contains(bucket_hash("day")));
}

TEST_CASE("a bucket with the same tag takes nothing from another's history") {
  std::string twin;
  for (int i = 0; bucket_tag(twin) != bucket_tag("day"); ++i) twin = std::to_string(i);
  const bool watched = GENERATE(false, true);
  Log log;
  if (watched) log.policy = policy_with(twin);
  log.release(1, "day", 0s);
  CHECK(log.release(2, twin.c_str(), 1s, 5 * mebibyte) == !watched);
  CHECK(log.plan(1min).remaining.at(bucket_hash("day")).bytes == 10);
  CHECK(log.unrelated_to("day").contains(dot(n0, 2)));
  CHECK(log.unrelated_to(twin.c_str()).empty() == !watched);
  CHECK(log.summary.unrelated_to_tags(std::vector{bucket_tag("day")}).empty() == !watched);
}

TEST_CASE("a log summary of too many buckets stays bounded, and hides no loss") {
  constexpr std::size_t count = LogSummary::trimmed_max + 100;
  LogSummary summary;
  summary.add_logged({dot(n0, 1)}, 1);
  for (std::size_t i = 0; i < count; ++i)
    summary.add_trimmed(bucket_hash(std::to_string(i)), dot(n0, 1));
  summary.prune();
  CHECK(LogSummary::decode(summary.encode()) == summary);
  for (std::size_t i = 0; i < count; ++i)
    REQUIRE(summary.unrelated_to(bucket_hash(std::to_string(i))).empty());
}

TEST_CASE("retained rows keep their age across a restart, to the hour") {
  Log log;
  log.release(1, "day", 0s);
  log.retained = {};
  log.release(1, "day", 20h);
  CHECK(log.plan(24h).removals.empty());
  CHECK(log.plan(25h).removals.size() == 1);
}

TEST_CASE("a log summary forgets its oldest hours, and the buckets that only they had") {
  Log log;
  log.release(1, "once", 0s);
  for (int hour = 1; hour < 40; ++hour) log.release(hour + 1, "unwatched", hour * 1h);
  CHECK(log.unrelated_to("once").dot_count() == LogSummary::hours_max);
  CHECK(log.summary.trimmed.size() == 1);
}

TEST_CASE("a log summary survives its encoding, and no truncation of it is accepted") {
  Log log;
  log.release(1, "unwatched", 0s);
  log.release(2, "day", 2h);
  const std::string bytes = log.summary.encode();
  CHECK(LogSummary::decode(bytes) == log.summary);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(LogSummary::decode(bytes.substr(0, size)).has_value());
}

}  // namespace log_retention_test
