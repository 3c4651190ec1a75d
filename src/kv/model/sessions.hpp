// Client sessions, and the eviction of idempotency records (rule R19 in docs/internals/rules.md).
//
// A key remembers a bounded number of requests, and an attempt can be delayed for any time. So a
// coordinator must know when it may have forgotten a request. A client library therefore names each
// write `o1.<session>.<birth>`. A session has one request at a time, and its births rise. Records
// are evicted in the order of their births, and the highest evicted birth remains as the horizon.
// A request without a record is new if it was born after the horizon and after its session's
// record. That test compares a birth with its own copy, so a wrong clock can only cause a
// rejection.
#pragma once

#include "kv/model/object.hpp"
#include "kv/model/time_estimate.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace ouro::kv {

/// An entry keeps this many records, and all of the last `receipt_seconds` up to receipts_max.
/// Opaque keys and sessions each have that allowance.
constexpr std::size_t receipts_least = 8;
constexpr std::uint64_t receipt_seconds = 60;
/// The allowance of pinned records; see is_pinned().
constexpr std::size_t pinned_receipts_max = 1024;

/// Older requests are rejected, because a deleted key loses its horizon after remains_time.
constexpr std::uint64_t birth_age_max = std::uint64_t{50} * 60 * 1'000'000;
/// How far a birth may be ahead of both the time and the horizon.
constexpr std::uint64_t birth_lead_max = 1'000'000;

/// Empty unless `key` is "o1.", 16 lower-case hex digits, "." and a number of 1 to 16 digits
/// without a leading zero.
SessionTag parse_session_key(std::string_view key);

/// The session key of operation `index` of a batch. Each position has a session of its own, because
/// a session has one request at a time. Births rise with the position, so that the eviction of an
/// earlier operation's record does not reject a later one.
std::string operation_session_key(const SessionTag& batch, std::size_t index);

/// The times by which records are evicted, in microseconds since 1970.
struct Retention {
  std::uint64_t now = 0;
  std::uint64_t synced = 0;  ///< ExpiryHorizon::synced().
};

/// The record of a retry is needed to cancel an earlier attempt that was applied elsewhere, so it
/// stays until this node has all that any member had. `seconds` is the time of the record.
inline bool is_pinned(const SessionTag& tag, std::uint32_t seconds, const Retention& retention) {
  return tag.retry && seconds >= retention.synced / 1'000'000;
}

/// What the entries of a key say about the requests of one session that have no record.
struct BirthFloor {
  std::uint64_t session = 0;
  std::uint64_t horizon = 0;  ///< The highest of any entry.
  std::uint64_t latest = 0;   ///< The highest birth among the session's records.

  void note(const SessionTag& tag) {
    if (tag.session == session) latest = std::max(latest, tag.birth);
  }
};

/// For the entries of a value or a document.
BirthFloor birth_floor(const std::vector<Sibling>& live, std::uint64_t session);

/// Decides about a request that has no record. Nothing if it is certainly new. Otherwise it must be
/// rejected, and the result is a birth that a new session could use.
std::optional<std::uint64_t> reject_birth(std::uint64_t birth, const BirthFloor& floor,
                                          const TimeSpan& time);

namespace detail {

/// How many of `count` records exceed the allowance, if `recent` of them are recent.
inline std::size_t surplus(std::size_t count, std::ptrdiff_t recent) {
  const std::size_t most =
      std::clamp(static_cast<std::size_t>(recent), receipts_least, receipts_max);
  return count - std::min(count, most);
}

/// Drops the records of which the session has a later one, and sorts the others by birth. Several
/// attempts of one request all stay.
template <class Record>
void keep_latest_of_sessions(std::vector<Record>& records) {
  std::ranges::stable_sort(records, [](const Record& a, const Record& b) {
    return std::tie(a.tag.session, b.tag.birth) < std::tie(b.tag.session, a.tag.birth);
  });
  std::size_t kept = 0;
  for (const Record& record : records) {
    const SessionTag& last = records[kept == 0 ? 0 : kept - 1].tag;
    if (last.session != record.tag.session || last.birth == record.tag.birth)
      records[kept++] = record;
  }
  records.resize(kept);
  std::ranges::stable_sort(records, {}, [](const Record& record) { return record.tag.birth; });
}

}  // namespace detail

/// Drops the records that an entry does not keep, and raises its `horizon`. A Record has a `tag`
/// and a `time` in seconds. Opaque records must be ordered oldest first, and come first in the
/// result.
template <class Record>
void evict_records(std::vector<Record>& records, std::uint64_t& horizon,
                   const Retention& retention) {
  constexpr std::uint64_t second = 1'000'000;
  const auto is_tagged = [](const Record& record) { return static_cast<bool>(record.tag); };
  std::vector<Record> tagged;
  std::ranges::copy_if(records, std::back_inserter(tagged), is_tagged);
  std::erase_if(records, is_tagged);
  const auto recent_opaque = std::ranges::count_if(records, [&](const Record& record) {
    return record.time + receipt_seconds >= retention.now / second;
  });
  const auto gone = static_cast<std::ptrdiff_t>(detail::surplus(records.size(), recent_opaque));
  records.erase(records.begin(), records.begin() + gone);

  detail::keep_latest_of_sessions(tagged);
  std::vector<bool> pinned(tagged.size());
  std::size_t pins = 0;
  std::ptrdiff_t recent = 0;
  for (std::size_t i = tagged.size(); i-- > 0;) {
    const Record& record = tagged[i];
    pinned[i] = pins < pinned_receipts_max && is_pinned(record.tag, record.time, retention);
    pins += pinned[i] ? 1 : 0;
    if (!pinned[i] && record.tag.birth + receipt_seconds * second >= retention.now) ++recent;
  }
  std::size_t excess = detail::surplus(tagged.size() - pins, recent);
  for (std::size_t i = 0; i < tagged.size(); ++i) {
    if (pinned[i] || excess == 0) {
      records.push_back(tagged[i]);
      continue;
    }
    --excess;
    horizon = std::max(horizon, tagged[i].tag.birth);
  }
}

}  // namespace ouro::kv
