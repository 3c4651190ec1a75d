#include "strong/model/commit.hpp"

#include "strong/model/encoding.hpp"
#include "strong/model/row_owner.hpp"
#include "strong/throttle.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// About a second of attempts. That covers a new leader's first scan for expired keys; the client
/// should learn of a longer wait.
constexpr unsigned overdue_attempts_max = 40;
/// The pause grows by a step with each rejection for overload, so that retries add little load.
constexpr Duration retry_pause_step = std::chrono::milliseconds(25);
constexpr unsigned retry_pause_steps_max = 10;
/// About four seconds of attempts. A waiting write holds memory and delays the node's shutdown.
constexpr unsigned overloaded_attempts_max = 21;
/// About two seconds of attempts, in which a leader repairs a corrupt value or gives way.
constexpr unsigned unreadable_attempts_max = 14;

}  // namespace

void append_part(Part& part, const CommitTerms& terms, const StateRow& state, Alarms& alarms,
                 RowChanges& changes) {
  const auto expire_at = [&](RowKind index, ShardTime time, const std::string& key) {
    changes.push_back({row_key(index, time, key), SharedBytes()});
    ShardTime& alarm = index == RowKind::expiry ? alarms.expiry : alarms.receipts;
    alarm = std::min(alarm, time);
  };
  for (KeyWrite& write : part.writes) {
    KeyRow& row = write.row;
    if (write.ttl_ms != 0) row.expires = terms.ttl_start + write.ttl_ms + 1;
    // A recovery has ended the lease, and the purge of its keys may have passed this one already.
    if (row.lease != 0 && row.lease < first_revision(state.recovered_era)) {
      row = {};
      write.cause = ChangeCause::lease;
    }
    std::string key = row_key(RowKind::key, write.key);
    if (row.expires != write.previous_expires) {
      if (write.previous_expires != 0)
        changes.push_back(delete_row(row_key(RowKind::expiry, write.previous_expires, key)));
      if (row.expires != 0) expire_at(RowKind::expiry, row.expires, key);
    }
    changes.push_back(row.etag == 0 ? delete_row(std::move(key)) : put_row(std::move(key), row));
  }
  for (RowChange& row : part.rows) {
    alarms.notes = alarms.notes || row.key.starts_with(static_cast<char>(RowKind::note));
    changes.push_back(std::move(row));
  }
  if (!part.receipt_id.empty()) {
    std::string key = row_key(RowKind::receipt, part.receipt_id);
    expire_at(RowKind::retention, state.time + terms.receipt_ms, key);
    changes.back().value = part.receipt.part(0, receipt_tag_in(part.receipt.view()).size());
    changes.push_back({std::move(key), std::move(part.receipt)});
  }
}

bool is_aborted(const InquireCall& inquiry, bool running, const DecisionRow* decision) {
  if (running) return false;
  if (decision == nullptr) return true;
  return std::ranges::none_of(decision->parts, [&](const Part& part) {
    return part.shard == inquiry.shard && part.revision == inquiry.revision;
  });
}

bool RetryState::may_retry(const Failure& failure) {
  if (failure.code == FailureCode::expiry_unconfirmed) return ++overdue_ < overdue_attempts_max;
  if (failure.code == FailureCode::overloaded)
    return kind_ != Kind::read && failure.detail != throttled_detail &&
           failure.detail != backlog_detail && ++overloaded_ < overloaded_attempts_max;
  if (failure.code == FailureCode::storage && !failure.indeterminate)
    return ++unreadable_ < unreadable_attempts_max;
  if (!failure.indeterminate) return failure.code == FailureCode::no_leader;
  in_doubt_ = true;
  return kind_ != Kind::write;
}

std::optional<Duration> RetryState::pause(Duration left) {
  // A shard that has just had a backlog commits slowly.
  if (overloaded_ > 0) reserve_ = std::max(reserve_, left / 5);
  const Duration wanted =
      retry_pause_step * std::clamp(overloaded_ + unreadable_, 1U, retry_pause_steps_max);
  if (left < wanted + reserve_) return std::nullopt;
  return wanted;
}

Failure RetryState::conclude(Failure last) const {
  const bool evaluated = !last.retryable() && last.code != FailureCode::not_strong &&
                         last.code != FailureCode::no_table &&
                         last.code != FailureCode::invalid_argument;
  if (kind_ == Kind::read) {
    last.indeterminate = false;
  } else if (in_doubt_ && !evaluated) {
    // Its usual detail says that nothing was done.
    if (last.code == FailureCode::restoring) last.detail = "a restore has since locked its keys";
    last = {FailureCode::timeout, "the write may or may not take effect: " + last.detail, true};
  }
  return last;
}

}  // namespace ouro::strong
