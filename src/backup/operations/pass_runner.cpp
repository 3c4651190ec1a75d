#include "backup/operations/pass_runner.hpp"

#include "backup/operations/parallel.hpp"
#include "backup/operations/pass_writer.hpp"
#include "backup/operations/small_buckets.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::backup {
namespace {

/// Estimates the bytes of some passes. One that has not begun counts as the mean of the others.
struct PassSizes {
  std::size_t passes = 0;
  std::size_t begun = 0;
  std::uint64_t bytes = 0;  ///< Of those that have begun.

  std::uint64_t total() const { return begun == 0 ? 0 : bytes + bytes / begun * (passes - begun); }
};

class PassRunner {
 public:
  PassRunner(const PassContext& context, std::span<const BucketBackup> buckets)
      : context_(context),
        environment_(context.repository.environment()),
        buckets_(buckets),
        limits_{.keys = context.options.small_bucket_keys},
        small_(buckets.size(), limits_, context.options.buffer_bytes) {}

  Status run(PassOptions options) {
    for (std::size_t i = 0; i < buckets_.size(); ++i)
      if (!buckets_[i].segments.empty()) small_.mark_large(i);
    const std::vector<Pass> passes = plan_passes(buckets_, options);
    for (const Pass& pass : passes) {
      ordinary_.passes += first_of(pass).strong ? 0U : 1U;
      strong_bytes_ += known_size(pass);
    }
    return run_parallel(passes.size(), context_.options.workers,
                        [&](std::size_t i, const auto& cancelled) {
                          return outcome_of(passes[i], run_pass(passes[i], cancelled));
                        });
  }

 private:
  /// The state of one pass, on its worker.
  struct Running {
    const Pass& pass;
    PassWriter writer;
    std::vector<bool> dropped;  // by position in the pass
    std::uint64_t bytes = 0;
    std::uint64_t estimate = 0;
  };

  const BucketInfo& first_of(const Pass& pass) const { return buckets_[pass.buckets.front()].info; }

  std::uint64_t known_size(const Pass& pass) const {
    const auto found = context_.strong_sizes.find(first_of(pass).name);
    return first_of(pass).strong && found != context_.strong_sizes.end() ? found->second : 0;
  }

  Status outcome_of(const Pass& pass, const Status& status) const {
    if (status || status.error().code == ErrorCode::closed) return status;
    if (pass.buckets.size() == 1) return context_.on_failure(first_of(pass).name, status);
    return Error{status.error().code, "cannot back up the buckets: " + status.error().message};
  }

  PageRequest request_for(const Pass& pass) const {
    if (pass.buckets.size() == 1)
      return {first_of(pass).name, first_of(pass).generation, pass.range};
    PageRequest request{.range = pass.range};
    for (const std::size_t bucket : pass.buckets)
      request.buckets.push_back({buckets_[bucket].info.name, buckets_[bucket].info.generation});
    return request;
  }

  Status run_pass(const Pass& pass, const std::atomic<bool>& cancelled) {
    const auto open = [&](std::size_t i) { return writer_for(pass.buckets[i], pass.range); };
    Running running{
        pass,
        {{pass.range, pass.buckets.size(), limits_, context_.options.buffer_bytes}, open},
        std::vector<bool>(pass.buckets.size()),
        0,
        known_size(pass)};
    if (!first_of(pass).strong) {
      const std::lock_guard lock(mutex_);
      ++ordinary_.begun;
    }
    PageRequest request = request_for(pass);
    do {
      if (cancelled) return interruption();
      Result<RecordPage> page = context_.read(request);
      if (!page) return page.error();
      if (Status added = add_page(running, *page); !added) return added;
      request.cursor = page->cursor;
    } while (!request.cursor.empty());
    if (Status stored = finish_pass(running, cancelled); !stored) return stored;
    context_.on_pass_end();
    return {};
  }

  Status add_page(Running& running, RecordPage& page) {
    const Pass& pass = running.pass;
    if (pass.buckets.size() == 1) page.buckets.push_back({0, false, std::move(page.records)});
    const std::uint64_t before = running.bytes;
    for (const BucketRecords& part : page.buckets) {
      if (part.dropped) running.dropped[part.index] = true;
      Status status =
          part.dropped
              ? context_.on_failure(buckets_[pass.buckets[part.index]].info.name,
                                    Error{ErrorCode::stale_epoch, "it was dropped or truncated"})
              : running.writer.add(part.index, part.records);
      if (!status) return status;
      running.bytes += part.records.size();
    }
    std::uint64_t estimate = extrapolate(running.bytes, pass.range, page.token);
    if (estimate == 0) estimate = running.estimate;
    estimate = page.cursor.empty() ? running.bytes : std::max(estimate, running.bytes);
    const std::lock_guard lock(mutex_);
    done_ += running.bytes - before;
    (first_of(pass).strong ? strong_bytes_ : ordinary_.bytes) +=
        estimate - std::exchange(running.estimate, estimate);
    environment_.progress("backing up", done_, strong_bytes_ + ordinary_.total());
    return {};
  }

  Status finish_pass(Running& running, const std::atomic<bool>& cancelled) {
    std::vector<std::pair<std::size_t, RangeRecords>> whole;
    for (std::size_t i = 0; i < running.pass.buckets.size(); ++i) {
      if (cancelled || environment_.interrupted()) return interruption();
      // The records of a dropped bucket are incomplete, and must not reach a checkpoint.
      if (running.dropped[i]) continue;
      const std::size_t bucket = running.pass.buckets[i];
      auto finished = running.writer.finish(i);
      if (!finished) return finished.error();
      for (RangeRecords& part : settle(bucket, *std::move(finished))) {
        if (part.range == TokenRange())
          whole.emplace_back(bucket, std::move(part));
        else if (Status stored = store_segment(bucket, part); !stored)
          return stored;
      }
    }
    // The last pass completes all small buckets at once.
    return run_parallel(whole.size(), context_.options.workers,
                        [&](std::size_t i, const auto&) -> Status {
                          if (cancelled || environment_.interrupted()) return interruption();
                          return store_segment(whole[i].first, whole[i].second);
                        });
  }

  /// Takes a bucket's finished range, and returns the segments that are still to be stored.
  std::vector<RangeRecords> settle(std::size_t bucket,
                                   std::variant<WrittenSegment, RangeRecords> finished) {
    auto* const written = std::get_if<WrittenSegment>(&finished);
    if (written != nullptr) context_.add_segment(buckets_[bucket].info.name, std::move(*written));
    const std::lock_guard lock(mutex_);
    if (written != nullptr) return small_.mark_large(bucket);
    return small_.add(bucket, std::get<RangeRecords>(std::move(finished)));
  }

  SegmentWriter writer_for(std::size_t bucket, TokenRange range) const {
    const BucketInfo& info = buckets_[bucket].info;
    return {context_.repository, context_.sizes, range,
            find_segment(context_.previous, info.name, range),
            info.strong ? strong_expiry_tolerance : 0};
  }

  Status store_segment(std::size_t bucket, const RangeRecords& part) const {
    SegmentWriter writer = writer_for(bucket, part.range);
    if (Status added = writer.add(part.records); !added) return added;
    Result<WrittenSegment> written = writer.finish();
    if (!written) return written.error();
    context_.add_segment(buckets_[bucket].info.name, *std::move(written));
    return {};
  }

  const PassContext& context_;
  Environment& environment_;
  std::span<const BucketBackup> buckets_;
  SmallBucketLimits limits_;

  std::mutex mutex_;  // guards the rest while workers run
  SmallBuckets small_;
  PassSizes ordinary_;
  std::uint64_t strong_bytes_ = 0;
  std::uint64_t done_ = 0;
};

}  // namespace

Status run_passes(const PassContext& context, std::span<const BucketBackup> buckets,
                  PassOptions options) {
  return PassRunner(context, buckets).run(options);
}

}  // namespace ouro::backup
