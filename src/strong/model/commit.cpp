#include "strong/model/commit.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

ShardTime append_part(Part part, bool watched, StateRow& state, RowChanges& changes) {
  ShardTime earliest = no_expiry;
  const auto expire_at = [&](ShardTime time, const std::string& key) {
    changes.push_back({row_key(RowKind::expiry, time, key), SharedBytes()});
    earliest = std::min(earliest, time);
  };
  EventRow events{state.time};
  for (KeyWrite& write : part.writes) {
    KeyRow& row = write.row;
    if (write.ttl_ms != 0) row.expires = state.time + write.ttl_ms + 1;
    // A recovery has ended the lease, and the purge of its keys may have passed this one already.
    if (row.lease != 0 && row.lease < first_revision(state.recovered_era)) row = {};
    std::string key = row_key(RowKind::key, write.key);
    if (row.expires != write.previous_expires) {
      if (write.previous_expires != 0)
        changes.push_back(delete_row(row_key(RowKind::expiry, write.previous_expires, key)));
      if (row.expires != 0) expire_at(row.expires, key);
    }
    changes.push_back(row.etag == 0 ? delete_row(std::move(key)) : put_row(std::move(key), row));
    if (watched) events.events.push_back({std::move(write.key), row.etag});
  }
  if (!events.events.empty())
    changes.push_back(put_row(row_key(RowKind::events, ++state.position), events));
  if (!part.receipt_id.empty()) {
    std::string key = row_key(RowKind::receipt, part.receipt_id);
    expire_at(state.time + receipt_retention_ms, key);
    changes.push_back({std::move(key), std::move(part.receipt)});
  }
  return earliest;
}

bool is_aborted(const InquireCall& inquiry, bool running, const DecisionRow* decision) {
  if (running) return false;
  if (decision == nullptr) return true;
  return std::ranges::none_of(decision->parts, [&](const Part& part) {
    return part.shard == inquiry.shard && part.revision == inquiry.revision;
  });
}

bool RetryState::may_retry(const Failure& failure) {
  if (!failure.indeterminate) return failure.code == FailureCode::no_leader;
  in_doubt_ = true;
  return kind_ != Kind::write;
}

Failure RetryState::conclude(Failure last) const {
  const bool evaluated = !last.retryable() && last.code != FailureCode::not_strong &&
                         last.code != FailureCode::invalid_argument;
  if (kind_ == Kind::read) {
    last.indeterminate = false;
  } else if (in_doubt_ && !evaluated) {
    last = {FailureCode::timeout, "the write may or may not take effect: " + last.detail, true};
  }
  return last;
}

}  // namespace ouro::strong
