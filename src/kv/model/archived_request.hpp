// The idempotency records that a busy key evicts while they are still needed (rule R25 in
// docs/internals/rules.md). kv/storage/request_archive.hpp stores them.
#pragma once

#include "kv/model/object.hpp"
#include "kv/model/sessions.hpp"
#include "kv/model/types/share.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// How long an opaque idempotency key is recognized, however busy its key is.
constexpr std::uint32_t retry_window_seconds = 600;

/// One applied attempt.
struct ArchivedRequest {
  RequestId request{};
  Dot dot{};               ///< Of the write or, for a counter, of an entry that included it.
  std::uint32_t time = 0;  ///< Seconds since 1970.
  bool opaque = false;
  std::uint64_t slot = 0;    ///< As in CounterAttempt.
  ShareSequence sequence{};  ///< As in CounterAttempt.
  std::int64_t amount = 0;   ///< Of an add; otherwise 0.

  /// Whether a retry at `now` (TimeSpan::steady) is recognized by it.
  bool answers_retries(std::uint64_t now) const;
  /// Whether it answers retries, or another attempt may still be on its way to this node.
  bool is_needed(const Retention& retention) const;
  /// Whether an attempt at `seconds` with the ID `other` is one of this request.
  bool matches(const RequestId& other, std::uint64_t seconds) const;

  bool operator==(const ArchivedRequest&) const = default;
};

/// Two attempts of one add.
struct RepeatedAdd {
  CounterAttempt one{};
  CounterAttempt other{};
};

std::string encode_archived(const ArchivedRequest& record);
/// Error corruption for malformed bytes.
Result<ArchivedRequest> decode_archived(std::string_view bytes);

/// RequestId::content of an increment, or of a counter's delete if there is no amount.
std::uint64_t counter_content(std::optional<CounterValue> amount);

/// The record with this RequestId::key that `live` still has, in the form of the archive.
std::optional<ArchivedRequest> recorded_request(const std::vector<Sibling>& live,
                                                std::uint64_t key);

/// The names of the requests of the last hour in `live` that a fence at `birth` must list
/// (fenced_retries.hpp).
std::vector<std::string> requests_to_fence(const std::vector<Sibling>& live, std::uint64_t birth);

/// False if the entry has too few records to have evicted any.
bool may_have_evicted(const Sibling& entry);

/// The records that a key loses to eviction when its entries change from `before` to `after`.
std::vector<ArchivedRequest> evicted_requests(const std::vector<Sibling>& before,
                                              const std::vector<Sibling>& after);

/// Whether a counter has skipped versions of an entry, so that records may have come and gone
/// without ever being in `before` or `after`. False if `after` has nothing concurrent with them.
bool has_record_gap(const std::vector<Sibling>& before, const std::vector<Sibling>& after);

}  // namespace ouro::kv
