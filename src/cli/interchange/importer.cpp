#include "cli/interchange/importer.hpp"

#include "cli/exit_code.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <fmt/format.h>

namespace ouro::cli {
namespace {

constexpr std::uint64_t rejections_shown_max = 20;
constexpr std::size_t cached_buckets_max = 10'000;
/// Each client write stores the key's earlier values again, so more than this are restored instead.
constexpr std::size_t separate_writes_max = 8;

}  // namespace

const BucketLimits& Importer::limits_of(const std::string& bucket) {
  if (const auto known = limits_.find(bucket); known != limits_.end()) return known->second;
  if (limits_.size() == cached_buckets_max) limits_.clear();
  BucketLimits& limits = limits_[bucket];
  const std::optional<Json> properties = batches_.bucket_properties(bucket);
  if (!properties) {
    if (dry_run_ && !std::exchange(limits_unknown_, true))
      say(
          fmt::format("warning: cannot read the properties of bucket \"{}\", so its own limits are "
                      "not checked",
                      bucket));
    return limits;
  }
  limits.value_max = properties->value("value_max", limits.value_max);
  limits.siblings_max = properties->value("siblings_max", limits.siblings_max);
  limits.ttl_seconds = properties->value("ttl", limits.ttl_seconds);
  limits.keeps_siblings = properties->value("conflict", "siblings") == "siblings";
  limits.require_context = properties->value("require_context", false);
  return limits;
}

void Importer::reject(const Origin& origin, std::string_view reason) {
  if (++rejected_ > rejections_shown_max) return;
  say_error(escaped(fmt::format("line {}: key {} was rejected: {}", origin.line,
                                quoted_excerpt(origin.key), reason)),
            rejected_ == rejections_shown_max ? "further rejections are only counted" : "");
}

bool Importer::check_result(const Origin& origin, const Json& result) {
  const client::Answer answer = answer_of_result(result);
  if (answer.ok()) return true;
  denied_ = denied_ || answer.status == 403;
  reject(origin, fmt::format("{} ({} {})", answer.detail, answer.status, answer.code));
  return false;
}

bool Importer::add(ImportRecord record) {
  const std::int64_t now = unix_time_ms();
  std::erase_if(record.values, [now](const StoredValue& value) { return has_expired(value, now); });
  if (record.leased || record.values.empty()) {
    ++(record.leased ? leased_ : expired_);
    return true;
  }
  if (!is_bucket_name(record.bucket)) {
    reject({record.line, record.key},
           "bucket " + quoted_excerpt(record.bucket) +
               " is not a name of 1 to 255 letters, digits, '.', '_' and '-'");
    return true;
  }
  const BucketLimits limits = limits_of(record.bucket);
  if (!limits.keeps_siblings && record.values.size() > 1) {
    record.values.resize(1);
    ++flattened_;
  }
  if (const std::optional<std::string> violation = limit_violation(record, limits, now)) {
    reject({record.line, record.key}, *violation);
    return true;
  }
  if (record.values.size() > 1 || (dry_run_ && limits.require_context))
    return flush() && write_after_read(record, limits);
  if (!dry_run_) return enqueue(record);
  ++stored_;
  return true;
}

bool Importer::enqueue(const ImportRecord& record) {
  std::string operation =
      put_operation({record.bucket, record.key, "", "", unix_time_ms()}, record.values.front());
  const bool fits = operations_.size() < client_batch_operations &&
                    queued_bytes_ + operation.size() <= client_batch_bytes &&
                    !queued_keys_.contains({record.bucket, record.key});
  if (!fits && !flush()) return false;
  queued_bytes_ += operation.size();
  operations_.push_back(std::move(operation));
  origins_.push_back({record.line, record.key});
  queued_keys_.emplace(record.bucket, record.key);
  return true;
}

bool Importer::flush() {
  const std::optional<std::vector<Json>> results =
      batches_.run(std::exchange(operations_, {}), true);
  const std::vector<Origin> origins = std::exchange(origins_, {});
  queued_keys_.clear();
  queued_bytes_ = 0;
  if (!results) {
    say(fmt::format("the import stopped at line {}", origins.front().line));
    return false;
  }
  for (std::size_t i = 0; i < origins.size(); ++i)
    if (check_result(origins[i], (*results)[i])) ++stored_;
  return true;
}

// Writes with the same context replace what the read saw and become siblings of each other. They
// go one at a time, oldest first, so that their order is kept.
bool Importer::write_after_read(const ImportRecord& record, const BucketLimits& limits) {
  const Origin origin{record.line, record.key};
  std::string context;
  if (!dry_run_ || limits.require_context) {
    const std::optional<Json> found =
        batches_.run_one(get_operation(record.bucket, record.key), false);
    if (!found) return false;
    const unsigned status = found->value("status", 500U);
    if (status != 404 && status != 300 && !check_result(origin, *found)) return true;
    if (status != 404 && limits.require_context) {
      reject(origin, "it exists, and the bucket has require_context (428 context_required)");
      return true;
    }
    context = found->value("context", "");
  }
  if (exceeds_write_limits(record, limits) ||
      (record.values.size() > separate_writes_max && restore_level() >= 3))
    return restore(record, limits);
  for (auto value = record.values.rbegin(); !dry_run_ && value != record.values.rend(); ++value) {
    const std::string once = sdk::new_idempotency_key();
    const std::optional<Json> result = batches_.run_one(
        put_operation({record.bucket, record.key, context, once, unix_time_ms()}, *value), true);
    if (!result) return false;
    if (!check_result(origin, *result)) return true;
  }
  ++stored_;
  return true;
}

unsigned Importer::restore_level() {
  if (!restore_level_) {
    const Result<client::Answer> answer = batches_.send({.target = "/v1/backup"});
    const Json info = answer && answer->ok() ? Json::parse(answer->body, nullptr, false) : Json();
    const bool usable = info.is_object() && info.value("time_state", "") != "stepped";
    restore_level_ = usable ? info.value("feature_level", 0U) : 0;
  }
  return *restore_level_;
}

// A dry run sends no records, which checks the permission and writes nothing.
bool Importer::restore(const ImportRecord& record, const BucketLimits& limits) {
  const std::optional<client::Answer> answer = batches_.restore(
      record.bucket, dry_run_ ? std::vector<std::string>(1)
                              : restore_parts(record, limits, unix_time_ms(), restore_level()));
  if (!answer) return false;
  if (answer->ok()) {
    ++stored_;
    return true;
  }
  denied_ = denied_ || answer->status == 403;
  reject({record.line, record.key},
         fmt::format(
             "{} failed: {} ({} {})",
             exceeds_write_limits(record, limits)
                 ? fmt::format(
                       "its {} siblings exceed the limits of client writes, and restoring them",
                       record.values.size())
                 : "restoring its siblings",
             answer->detail, answer->status, answer->code));
  return true;
}

std::string Importer::summary() const {
  std::string text = fmt::format("{} {} key{}", dry_run_ ? "would import" : "imported", stored_,
                                 stored_ == 1 ? "" : "s");
  if (expired_ > 0) text += fmt::format(", {} skipped as expired", expired_);
  if (leased_ > 0) text += fmt::format(", {} skipped as leased", leased_);
  if (rejected_ > 0) text += fmt::format(", {} rejected", rejected_);
  if (flattened_ > 0)
    text += fmt::format(
        "\nwarning: the bucket does not keep siblings, so only the newest value of {} key{} is "
        "imported",
        flattened_, flattened_ == 1 ? "" : "s");
  return text;
}

int Importer::exit_code() const {
  if (batches_.exit_code() != done) return batches_.exit_code();
  if (denied_) return denied;
  return rejected_ == 0 ? done : failed;
}

}  // namespace ouro::cli
