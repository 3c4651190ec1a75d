#include "strong/leader/log/old_row_reader.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::strong {
namespace {

/// Each may hold replaced_size_max.
constexpr std::size_t old_row_reads_max = 8;
/// About two seconds, in which a leader repairs a corrupt value or gives way.
constexpr unsigned old_row_retries = 8;
constexpr Duration old_row_retry_pause = std::chrono::milliseconds(250);

/// If `lenient`, an error only leaves its row unknown.
Result<OldRows> read_old_rows(const Rows& rows, const std::vector<std::string>& keys, OldRows found,
                              bool lenient) {
  for (const std::string& key : keys) {
    if (!found.by_key.try_emplace(key).second || found.overflowed()) continue;
    const Result<std::optional<SharedBytes>> row =
        rows.get(row_key(RowKind::key, key), {.fill_cache = false});
    if (row)
      found.add(key, *row);
    else if (!lenient)
      return row.error();
  }
  return found;
}

}  // namespace

bool OldRowReader::is_missing(const std::string& key, const OldRows& found) const {
  return journal_.change_log().needs_old_row(key) && !found.by_key.contains(key);
}

bool OldRowReader::try_read(const std::vector<std::string>& keys, OldRows& found) const {
  bool complete = true;
  for (const std::string& key : keys) {
    if (!is_missing(key, found)) continue;
    const std::string name = row_key(RowKind::key, key);
    if (const Journal::PendingRow* const pending = journal_.pending(name)) {
      found.add(key, pending->value);
    } else if (found.overflowed()) {
      found.by_key.try_emplace(key);
    } else if (complete) {
      const auto row = effects_.rows().get(name, {.mode = ReadMode::cached});
      complete = row.has_value();
      if (complete) found.add(key, *row);
    }
  }
  return complete;
}

void OldRowReader::read(std::vector<std::string> keys,
                        std::move_only_function<void(OldRows)> done) {
  const ChangeLog& log = journal_.change_log();
  if (std::ranges::none_of(keys, [&log](const std::string& key) { return log.needs_old_row(key); }))
    return done(OldRows());
  Request request{std::move(keys), std::move(done)};
  if (waiting_.empty() && has_room()) return run(std::move(request), {});
  waiting_.push_back(std::move(request));
}

void OldRowReader::tick() {
  if (!failed_.empty() && host_.now() >= retry_at_) {
    retry_at_ = host_.now() + old_row_retry_pause;
    for (Request& request : std::exchange(failed_, {})) waiting_.push_back(std::move(request));
  }
  start_waiting();
}

// Deletes are admitted as small writes, so thousands may come at once for keys with large values.
bool OldRowReader::has_room() const {
  return running_ < old_row_reads_max && !journal_.congested();
}

void OldRowReader::start_waiting() {
  while (!waiting_.empty() && has_room()) {
    Request next = std::move(waiting_.front());
    waiting_.pop_front();
    run(std::move(next), {});
  }
}

void OldRowReader::run(Request request, OldRows found) {
  if (try_read(request.keys, found)) return request.done(std::move(found));
  // These keys are held and have no pending write, so their applied rows are current.
  std::vector<std::string> missing = request.keys;
  std::erase_if(missing, [&](const std::string& key) { return !is_missing(key, found); });
  auto job = [keys = std::move(missing), known = std::move(found),
              lenient = request.failures >= old_row_retries](const Rows& rows) mutable {
    return read_old_rows(rows, keys, std::move(known), lenient);
  };
  ++running_;
  effects_.offload(std::move(job),
                   [this, asked = std::move(request)](Result<OldRows> result) mutable {
                     --running_;
                     if (result) {
                       run(std::move(asked), std::move(*result));
                     } else {
                       ++asked.failures;
                       failed_.push_back(std::move(asked));
                     }
                     start_waiting();
                   });
}

}  // namespace ouro::strong
