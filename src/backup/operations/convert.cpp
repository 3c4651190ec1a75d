#include "backup/operations/convert.hpp"

#include "backup/operations/bucket_scan.hpp"
#include "backup/operations/cluster_time.hpp"
#include "backup/operations/parallel.hpp"
#include "backup/operations/restore_indexes.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/operations/restore_target.hpp"
#include "backup/operations/unsaved_changes.hpp"
#include "base/hash.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

namespace ouro::backup {
namespace {

/// A copy and its verification take about as long as this many reads of the bucket, and this time.
constexpr int reads_per_copy = 5;
constexpr Duration copy_setup_time = std::chrono::seconds(2);

Result<std::string> with_rendered_meta(std::string_view records, const ConvertOptions& options) {
  std::string changed;
  RecordIterator each(records);
  while (each.next()) {
    BackupRecord record = each.record();
    std::vector<std::string> metas(record.values.size());
    for (std::size_t i = 0; i < metas.size(); ++i) {
      metas[i] = options.rendered_meta(record.values[i].meta);
      record.values[i].meta = metas[i];
    }
    append_record(changed, record);
  }
  if (const Status status = each.status(); !status) return status.error();
  return changed;
}

class ConvertRun {
 public:
  ConvertRun(Cluster& cluster, Environment& environment, const ConvertOptions& options)
      : cluster_(cluster), environment_(environment), options_(options) {}

  Result<ConvertReport> run() {
    if (const Status checked = plan(); !checked) return checked.error();
    if (state_.phase == Phase::none) return concluded(Outcome::unchanged);
    if (!report_.obstacles.empty()) return concluded(Outcome::blocked);
    if (options_.may_start && !options_.may_start(report_)) return concluded(Outcome::planned);
    const Duration began = environment_.elapsed();
    const Result<Outcome> outcome = run_locked();
    if (!outcome) return give_up(outcome.error());
    report_.locked = environment_.elapsed() - began;
    await_indexes(cluster_, environment_, saved_);
    return concluded(*outcome);
  }

 private:
  using Phase = ConversionState::Phase;
  using Outcome = ConvertReport::Outcome;

  bool aborts() const { return options_.changes.empty(); }
  KeyRules rules() const {
    return key_rules(state_.original, aborts() ? state_.original : state_.target);
  }

  ConvertReport concluded(Outcome outcome) {
    report_.outcome = outcome;
    return report_;
  }

  Result<ConversionState> send(const ConversionRequest& request) {
    if (environment_.interrupted() && request.step != "cancel") return interruption();
    return with_retries(environment_, [&] { return cluster_.convert(request); });
  }

  Status take(const char* step, const std::string& changes = {}) {
    Result<ConversionState> next = send({options_.bucket, lock_, step, changes});
    if (!next) return next.error();
    state_ = *std::move(next);
    return {};
  }

  /// take() of a step after which the conversion must still be running.
  Status advance(const char* step, const std::string& changes = {}) {
    Status taken = take(step, changes);
    return taken && state_.phase < Phase::locked ? Status(taken_over()) : taken;
  }

  static Error taken_over() { return {ErrorCode::exists, "another run has ended this conversion"}; }

  Status refresh_info() {
    const Result<ClusterInfo> info = info_with_settled_time(cluster_, environment_);
    if (!info) return info.error();
    info_ = *info;
    return {};
  }

  Status plan() {
    Status status = refresh_info();
    if (status) status = take("plan", options_.changes);
    report_.plan = state_;
    if (!status || aborts() || state_.phase == Phase::none) return status;
    if (!state_.unreachable.empty())
      return Error{ErrorCode::unreachable,
                   fmt::format("unreachable nodes ({}) may hold writes of bucket {}; nothing was "
                               "changed. Start them, or declare them lost (ouro cluster lost)",
                               fmt::join(state_.unreachable, ", "), options_.bucket)};
    const bool replaced = state_.phase == Phase::replaced;
    const Duration began = environment_.elapsed();
    const Result<KeySurvey> found =
        read("checking", {replaced ? state_.staging : state_.bucket, options_.workers, !replaced});
    if (!found) return found.error();
    if (found->keys() == 0 && state_.phase == Phase::planned && !state_.bucket.configured)
      return Error{ErrorCode::not_found,
                   "bucket " + options_.bucket +
                       " has neither keys nor properties: create it with ouro bucket set"};
    const int copies = replaced ? 1 : 2;
    report_.estimate =
        copies * (copy_setup_time + reads_per_copy * (environment_.elapsed() - began));
    note(*found);
    for (Obstacle& obstacle : cluster_obstacles(state_, report_.bytes, replaced ? 1 : 2))
      report_.obstacles.push_back(std::move(obstacle));
    return {};
  }

  void note(const KeySurvey& survey) {
    report_.keys = survey.keys();
    report_.bytes = survey.bytes();
    report_.obstacles = survey.obstacles();
  }

  /// With `into`, it also writes the records there, for as long as they all fit.
  Result<KeySurvey> read(const char* phase, const BucketScan& scan,
                         const BucketInfo* into = nullptr) {
    const KeyRules limits = rules();
    KeySurvey survey(limits, info_.time);
    std::mutex mutex;
    const auto visit = [&](std::string_view records) -> Status {
      Result<std::string> rendered = std::string();
      if (limits.from_typed && options_.rendered_meta != nullptr) {
        rendered = with_rendered_meta(records, options_);
        if (!rendered) return rendered.error();
        records = *rendered;
      }
      std::unique_lock lock(mutex);
      RecordIterator each(records);
      while (each.next()) survey.add(each.record());
      environment_.progress(phase, survey.bytes(), report_.bytes);
      if (!each.status() || into == nullptr || !survey.obstacles().empty()) return each.status();
      lock.unlock();
      return write(*into, records, limits.to_counters);
    };
    if (const Status scanned = scan_bucket(cluster_, environment_, scan, visit); !scanned)
      return scanned.error();
    return survey;
  }

  Status write(const BucketInfo& bucket, std::string_view records, bool counters) {
    const Result<std::vector<std::string_view>> parts = split_batches(records);
    if (!parts) return parts.error();
    for (const std::string_view part : *parts) {
      RecordBatch batch{
          .bucket = bucket.name, .generation = bucket.generation, .records = part, .lock = lock_};
      // The same in all runs, so that a delayed write of an earlier one does not count again.
      if (counters) batch.restore_id = hash64(state_.staging.name) | 1;
      const Result<std::uint64_t> expired =
          write_with_retries(cluster_, environment_, info_, batch);
      if (!expired) return expired.error();
    }
    return {};
  }

  /// Succeeds with a verified copy, or with obstacles in the report. While it verifies, it takes so
  /// many parts of the step `remember`.
  Status copy(const char* phase, const BucketScan& from, const BucketInfo& into,
              std::size_t request_parts = 0) {
    const Result<KeySurvey> source = read(phase, from, &into);
    if (!source) return source.error();
    note(*source);
    if (!report_.obstacles.empty()) return {};
    const auto follow_up = [&](std::size_t task, const auto&) {
      return task == 0 ? verify(*source, from.bucket, into) : remember_requests(task - 1);
    };
    // After the copy, whose reads have waited for the decided transactions and their receipts.
    return run_parallel(1 + request_parts, options_.workers, follow_up);
  }

  Status verify(const KeySurvey& source, const BucketInfo& from, const BucketInfo& into) {
    const Result<KeySurvey> copied = read("verifying", {into, options_.workers});
    if (!copied) return copied.error();
    if (Status timed = refresh_info(); !timed) return timed;
    // The second copy must also match the original, in case its read has missed keys.
    if (!original_) original_ = source;
    if (source.matches(*copied, info_.time) && original_->matches(*copied, info_.time)) return {};
    return Error{ErrorCode::corruption,
                 fmt::format("the copy in bucket {} ({} keys) differs from the original ({} keys); "
                             "bucket {} is kept",
                             into.name, copied->keys(), original_->keys(), from.name)};
  }

  Status remember_requests(std::size_t part) {
    ConversionRequest request{
        .bucket = options_.bucket, .lock = lock_, .step = "remember", .part = part};
    do {
      const Result<ConversionState> page = send(request);
      if (!page) return page.error();
      request.cursor = page->cursor;
    } while (!request.cursor.empty());
    return {};
  }

  /// The keys outlast a conversion, so a follower that lags does not stop it.
  Status await_follower() {
    const UnsavedChanges changes{cluster_, environment_, info_, 2 * follower_poll_interval};
    const auto unsaved = changes.await({{state_.bucket}}, true);
    if (!unsaved) return unsaved.error();
    if (!unsaved->empty())
      environment_.notify("warning: the follower has not confirmed the last changes of bucket " +
                          options_.bucket +
                          ", so the times just before the conversion may not be restorable");
    return {};
  }

  /// Succeeds with a complete staging bucket, or with obstacles in the report.
  Status stage() {
    Status status = advance("stage");
    if (status) status = advance("drain");
    if (status) report_.obstacles = cluster_obstacles(state_, 0, 0);
    if (!status || !report_.obstacles.empty()) return status;
    status = await_follower();
    if (status)
      status =
          copy("copying", {state_.bucket, options_.workers, true}, state_.staging, state_.parts);
    if (!status || !report_.obstacles.empty()) return status;
    status = advance("plan", options_.changes);
    if (status) report_.obstacles = cluster_obstacles(state_, report_.bytes, 1);
    return status;
  }

  Status load() {
    Status status = advance(aborts() ? "revert" : "replace");
    if (status && !state_.bucket.configured)
      return Error{ErrorCode::io,
                   "bucket " + options_.bucket +
                       " could not be created, because a limit of the cluster was reached"};
    if (status) status = copy("copying back", {state_.staging, options_.workers}, state_.bucket);
    if (!status) return status;
    if (!report_.obstacles.empty())
      return Error{ErrorCode::io, "the bucket cannot hold " + report_.obstacles.front().problem};
    saved_ = state_.bucket;
    saved_.indexes = state_.indexes;
    const std::vector<BucketBackup> sources{BucketBackup{saved_}};
    const std::vector<BucketState> targets{BucketState{state_.bucket}};
    status = restore_indexes(cluster_, environment_, {sources, targets}, [] { return Status(); });
    return status ? end("finish") : status;
  }

  /// The cluster also confirms these steps if another run has ended the conversion.
  Status end(const char* step) {
    const std::uint64_t generation = state_.bucket.generation;
    Status ended = take(step);
    return ended && state_.bucket.generation != generation ? Status(taken_over()) : ended;
  }

  Result<Outcome> run_locked() {
    Status status = take("begin", options_.changes);
    if (!status) return status.error();
    if (state_.phase == Phase::none) return Outcome::unchanged;
    const bool intact = state_.phase != Phase::replaced;
    if (intact && !aborts()) status = stage();
    const bool blocked = !report_.obstacles.empty();
    if (status) status = intact && (aborts() || blocked) ? end("cancel") : load();
    if (!status) return status.error();
    if (blocked) return Outcome::blocked;
    return aborts() ? Outcome::aborted : Outcome::converted;
  }

  // The cluster refuses to cancel once the bucket is replaced.
  Error give_up(Error error) {
    if (error.code == ErrorCode::exists) return error;
    const bool cancelled = state_.phase != Phase::replaced && take("cancel");
    environment_.notify(cancelled
                            ? "bucket " + options_.bucket + " is unchanged, and serves requests"
                            : "warning: bucket " + options_.bucket +
                                  " may stay locked, with all its keys kept. Repeat the command to "
                                  "finish, or return to the old bucket with --abort");
    if (!cancelled && is_transient(error)) error.code = ErrorCode::io;  // something was changed
    return error;
  }

  Cluster& cluster_;
  Environment& environment_;
  const ConvertOptions& options_;
  const std::uint64_t lock_ = environment_.next() | 1;
  ClusterInfo info_;
  ConversionState state_;              // after the last step
  BucketInfo saved_;                   // the loaded bucket with its indexes; empty before
  std::optional<KeySurvey> original_;  // the source of this run's first copy
  ConvertReport report_;
};

}  // namespace

Result<ConvertReport> convert_bucket(Cluster& cluster, Environment& environment,
                                     const ConvertOptions& options) {
  return ConvertRun(cluster, environment, options).run();
}

}  // namespace ouro::backup
