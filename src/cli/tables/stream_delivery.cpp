#include "cli/tables/stream_delivery.hpp"

#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/tables/checkpoint.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <map>
#include <utility>
#include <vector>

namespace ouro::cli {
namespace {

constexpr std::chrono::milliseconds supervision_interval{100};
constexpr std::chrono::milliseconds busy_save_interval{500};
constexpr std::chrono::seconds idle_save_interval{60};
constexpr std::chrono::seconds shard_listing_interval{5};
constexpr std::chrono::seconds lag_report_interval{60};
constexpr std::chrono::seconds early_report_delay{2};

struct StreamListing {
  std::string status{};
  std::vector<ListedShard> shards{};
};

sdk::Outcome<StreamListing> list_stream(const TableClient& tables, const std::string& stream) {
  StreamListing listing;
  for (nlohmann::json request{{"StreamArn", stream}};;) {
    const TableClient::Response page = tables.read_stream("DescribeStream", request);
    if (!page) return page.error();
    const nlohmann::json& description = page->at("StreamDescription");
    if (listing.status.empty()) listing.status = description.at("StreamStatus").get<std::string>();
    for (const nlohmann::json& shard : description.at("Shards")) {
      const nlohmann::json& range = shard.at("SequenceNumberRange");
      listing.shards.push_back({shard.at("ShardId").get<std::string>(),
                                shard.value("ParentShardId", ""),
                                range.at("StartingSequenceNumber").get<std::string>(),
                                range.contains("EndingSequenceNumber")});
    }
    if (!description.contains("LastEvaluatedShardId")) return listing;
    request["ExclusiveStartShardId"] = description.at("LastEvaluatedShardId");
  }
}

sdk::Outcome<TriggerCheckpoint> first_checkpoint(const TableClient& tables,
                                                 const std::string& stream, bool from_oldest) {
  const sdk::Outcome<StreamListing> listing = list_stream(tables, stream);
  if (!listing) return listing.error();
  if (listing->shards.empty())
    return sdk::Failure{.code = "stream_enabling", .message = "the stream is still being enabled"};
  TriggerCheckpoint checkpoint{stream};
  for (const ListedShard& listed : listing->shards) {
    TriggerCheckpoint::Shard& shard = checkpoint.shards[listed.id];
    shard.parent = listed.parent;
    shard.finished = listed.closed && !from_oldest;
    if (listed.closed || from_oldest) continue;
    const TableClient::Response latest = tables.read_stream(
        "GetShardIterator",
        {{"StreamArn", stream}, {"ShardId", listed.id}, {"ShardIteratorType", "LATEST"}});
    if (!latest) return latest.error();
    shard.next = latest->at(iterator_position_member).get<std::string>();
  }
  return checkpoint;
}

sdk::Outcome<void> store_checkpoint(const Trigger& trigger, const sdk::Lock& lock,
                                    const TriggerCheckpoint& checkpoint) {
  // The TTL of zero overrides one that the bucket may have.
  const sdk::Outcome<sdk::Written> written =
      lock.fenced().put(trigger.key, checkpoint.encode(),
                        {.content_type = "application/json", .ttl = std::chrono::seconds(0)});
  if (!written) return written.error();
  return {};
}

/// The beginning of the table's next stream, or of its oldest one if `after` is empty.
sdk::Outcome<TriggerCheckpoint> next_stream(const Trigger& trigger, const std::string& after) {
  nlohmann::json request{{"TableName", trigger.table}};
  if (!after.empty()) request["ExclusiveStartStreamArn"] = after;
  const TableClient::Response page = trigger.route.tables.read_stream("ListStreams", request);
  if (!page) return page.error();
  if (page->at("Streams").empty())
    return table_failure("ResourceNotFoundException",
                         "the table has no later stream; enable one with UpdateTable");
  return first_checkpoint(trigger.route.tables,
                          page->at("Streams").at(0).at("StreamArn").get<std::string>(), true);
}

sdk::Outcome<TriggerCheckpoint> without_gaps(const Trigger& trigger, const TriggerCheckpoint& old) {
  const TableClient& tables = trigger.route.tables;
  sdk::Outcome<TriggerCheckpoint> resumed = first_checkpoint(tables, old.stream, true);
  if (!resumed) return is_position_lost(resumed.error()) ? next_stream(trigger, "") : resumed;
  for (const auto& [id, shard] : old.shards) {
    if (!shard.finished) {
      const TableClient::Response probe = open_shard(tables, {old.stream, id, shard.next});
      if (!probe && is_position_lost(probe.error())) continue;
      if (!probe) return probe.error();
    }
    resumed->shards[id] = shard;
  }
  return resumed->readable_shards().empty() ? next_stream(trigger, old.stream) : resumed;
}

class StreamDelivery {
 public:
  StreamDelivery(const Trigger& trigger, const sdk::Lock& lock) : trigger_(trigger), lock_(lock) {}

  sdk::Outcome<void> run(const std::atomic<bool>& stopping) {
    if (const sdk::Outcome<void> loaded = load(); !loaded) return loaded.error();
    say("delivering " + checkpoint_.stream);
    for (;; pause_for(supervision_interval)) {
      collect_progress();
      if (stopping || failure_ || !lock_.held()) {
        if (deliveries_.empty()) break;
        for (auto& [id, delivery] : deliveries_) delivery.stop();
      } else {
        if (Clock::now() >= next_report_) report_lag();
        start_readable_shards();
        if (Clock::now() >= next_listing_) note("list the shards", follow_shards());
      }
      if (Clock::now() >= next_save_ && lock_.held()) note("save the checkpoint", save());
    }
    if (lock_.held()) note("save the checkpoint", save());
    ended_ = true;
    if (failure_) return *failure_;
    return {};
  }

 private:
  using Clock = std::chrono::steady_clock;

  sdk::Outcome<void> load() {
    const sdk::Outcome<sdk::Entry> entry = lock_.fenced().get(trigger_.key);
    if (!entry) return entry.error();
    if (entry->exists()) {
      const Result<TriggerCheckpoint> stored =
          TriggerCheckpoint::decode(entry->values.front().data);
      if (!stored) return table_failure("bad_checkpoint", stored.error().message);
      checkpoint_ = *stored;
    } else {
      const sdk::Outcome<std::string> stream = latest_stream_of(trigger_);
      if (!stream) return stream.error();
      const sdk::Outcome<TriggerCheckpoint> first =
          first_checkpoint(trigger_.route.tables, *stream, trigger_.from_oldest);
      if (!first) return first.error();
      checkpoint_ = *first;
    }
    return save();
  }

  sdk::Outcome<void> save() {
    sdk::Outcome<void> stored = store_checkpoint(trigger_, lock_, checkpoint_);
    next_save_ = Clock::now() + (stored ? idle_save_interval : busy_save_interval);
    return stored;
  }

  /// The first report is sent even without a lag, so that a trigger that never reads is noticed.
  void report_lag() {
    if (report_.valid() && report_.wait_for(Clock::duration()) != std::future_status::ready) return;
    Watermark oldest = listed_at_;  // a shard that was not listed has only later records
    for (const std::string& id : checkpoint_.readable_shards())
      oldest = std::min(oldest, watermarks_[id]);  // unknown if either is
    if (!oldest && report_.valid()) return;
    nlohmann::json report = nlohmann::json::object();
    if (oldest)
      report["lag_seconds"] = std::max<std::int64_t>(
          0, (std::chrono::system_clock::now() - *oldest) / std::chrono::seconds(1));
    next_report_ = Clock::now() + (oldest ? lag_report_interval : early_report_delay);
    report_ = std::async(std::launch::async, [this, report] {
      const sdk::Outcome<void> sent = trigger_.route.tables.report_trigger(
          lock_.fenced().name() + '/' + trigger_.key, report, [this] { return ended_.load(); });
      if (!std::exchange(reports_fail_, !sent) && !sent && !ended_)
        say("warning: cannot report the lag, but delivery continues: " + sent.error().message);
    });
  }

  void collect_progress() {
    for (auto at = deliveries_.begin(); at != deliveries_.end();) {
      const ShardDelivery::State state = at->second.take_state();
      TriggerCheckpoint::Shard& shard = checkpoint_.shards.at(at->first);
      if (state.delivered || state.finished || (shard.next.empty() && !state.next.empty()))
        next_save_ = std::min(next_save_, Clock::now() + busy_save_interval);
      if (state.gave_up) next_report_ = std::min(next_report_, Clock::now() + early_report_delay);
      shard.next = state.next;
      shard.finished = state.finished;
      watermarks_[at->first] = state.watermark;
      if (state.finished) next_listing_ = Clock::now();
      if (!failure_) failure_ = state.failure;
      at = state.running ? std::next(at) : deliveries_.erase(at);
    }
  }

  void start_readable_shards() {
    for (const std::string& id : checkpoint_.readable_shards())
      deliveries_.try_emplace(
          id, trigger_.route, lock_, handler_,
          ShardDelivery::Position{checkpoint_.stream, id, checkpoint_.shards.at(id).next});
  }

  sdk::Outcome<void> follow_shards() {
    const sdk::Outcome<StreamListing> listing =
        list_stream(trigger_.route.tables, checkpoint_.stream);
    next_listing_ = Clock::now() + shard_listing_interval;
    if (!listing) return listing.error();
    if (const Status added = checkpoint_.add_shards(listing->shards); !added)
      return table_failure("TrimmedDataAccessException", added.error().message);
    listed_at_ = std::chrono::system_clock::now();
    if (listing->status == "DISABLED" && checkpoint_.readable_shards().empty())
      return table_failure("stream_ended",
                           "the stream has ended, and no record is left to deliver");
    return {};
  }

  /// A step that fails transiently is repeated when it is next due.
  void note(std::string_view step, const sdk::Outcome<void>& outcome) {
    if (outcome) return;
    // The dead letters of any trigger can use up the quota of the checkpoint's bucket.
    if (is_transient(outcome.error()) || outcome.error().code == "quota_exceeded" || failure_)
      say(fmt::format("warning: cannot {}: {}", step, outcome.error().message));
    else
      failure_ = outcome.error();
  }

  const Trigger& trigger_;
  const sdk::Lock& lock_;
  TriggerCheckpoint checkpoint_;
  HandlerState handler_;
  std::map<std::string, ShardDelivery> deliveries_;  // at most one for each shard of the bucket
  std::optional<sdk::Failure> failure_;
  Clock::time_point next_listing_{};
  Clock::time_point next_save_{};
  Clock::time_point next_report_{};
  Watermark listed_at_;
  std::map<std::string, Watermark> watermarks_;  // by shard
  std::atomic<bool> ended_ = false;
  bool reports_fail_ = false;  // used only by the thread of report_
  std::future<void> report_;   // last: its destructor waits for that thread
};

}  // namespace

sdk::Outcome<std::string> latest_stream_of(const Trigger& trigger) {
  const TableClient::Response table = trigger.route.tables.describe(trigger.table);
  if (!table) return table.error();
  // A disabled stream keeps its ARN. A checkpoint at its end would keep the trigger from the next.
  if (table->contains(trigger.from_oldest ? "LatestStreamArn" : "StreamSpecification"))
    return table->at("LatestStreamArn").get<std::string>();
  return table_failure(
      "ResourceNotFoundException",
      fmt::format(R"(table "{}" has no stream; enable one with UpdateTable)", trigger.table));
}

sdk::Outcome<void> deliver_stream(const Trigger& trigger, const sdk::Lock& lock,
                                  const std::atomic<bool>& stopping) {
  return StreamDelivery(trigger, lock).run(stopping);
}

sdk::Outcome<void> resume_at_oldest(const Trigger& trigger, const sdk::Lock& lock) {
  const sdk::Outcome<sdk::Entry> entry = lock.fenced().get(trigger.key);
  if (!entry) return entry.error();
  if (!entry->exists())
    return table_failure("ResourceNotFoundException", trigger.key + " has no saved position");
  const Result<TriggerCheckpoint> old = TriggerCheckpoint::decode(entry->values.front().data);
  const sdk::Outcome<TriggerCheckpoint> resumed =
      old ? without_gaps(trigger, *old) : next_stream(trigger, "");
  if (!resumed) return resumed.error();
  return store_checkpoint(trigger, lock, *resumed);
}

bool is_position_lost(const sdk::Failure& failure) {
  return failure.code == "TrimmedDataAccessException" ||
         failure.code == "ResourceNotFoundException" || failure.code == "ValidationException";
}

}  // namespace ouro::cli
