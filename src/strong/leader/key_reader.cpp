#include "strong/leader/key_reader.hpp"

#include "kv/scan/record_fetcher.hpp"
#include "strong/leader/head_rows.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/index_reader.hpp"
#include "strong/model/key_head.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

namespace ouro::strong {
namespace {

/// `wanted_size` sums the values that were wanted so far.
KeyState key_state_of(KeyRow row, bool with_value, std::uint64_t& wanted_size,
                      std::uint64_t size_max = txn_read_size_max) {
  const std::uint64_t size = row.value_size() + row.meta.size();
  if (with_value) wanted_size += size;
  if (!with_value || wanted_size > size_max) {
    row.value = {};
    row.partial_size = 0;
    row.meta.clear();
  }
  return {std::move(row), size};
}

using FoundKeys = std::map<std::string, KeyState, std::less<>>;

/// Adds the keys that RangeDetail::existence asks for.
Status scan_for_existence(const Rows& rows, const KeyRange& range, const OwnerFilter& owned,
                          FoundKeys& found) {
  std::set<Revision> leases;
  const auto visit = [&](std::string_view row_name, const SharedBytes& stored) {
    if (!owned.owns(row_name.substr(1))) return ScanStep::next;
    std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) return ScanStep::corrupt;
    const Revision lease = row->lease;
    if (!leases.insert(lease).second) return ScanStep::next;
    std::uint64_t wanted_size = 0;
    found.emplace(row_name.substr(1), key_state_of(std::move(*row), false, wanted_size));
    return lease == 0 || leases.size() == existence_keys_max ? ScanStep::stop : ScanStep::next;
  };
  return scan_rows(HeadRows(rows), rows_of(range), nullptr, visit);
}

/// Stops once the keys exceed the limits of a transaction.
Result<std::vector<RangedKey>> scan_ranges(const Rows& rows, const ReadSet& reads,
                                           const OwnerFilter& owned) {
  FoundKeys found;
  std::uint64_t wanted_size = 0, key_bytes = 0;
  const auto visit = [&](std::string_view row_name, const SharedBytes& stored) {
    const std::string_view key = row_name.substr(1);
    if (found.size() > txn_range_keys_max || key_bytes > txn_range_key_bytes_max)
      return ScanStep::stop;
    if (found.contains(key) || !owned.owns(key)) return ScanStep::next;
    std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) return ScanStep::corrupt;
    KeyState state = key_state_of(std::move(*row), reads.wants_value_in_range(key), wanted_size);
    state.row.value = SharedBytes(std::string(state.row.value.view()));
    found.emplace(key, std::move(state));
    key_bytes += key.size();
    return ScanStep::next;
  };
  const HeadRows heads(rows);
  const bool wants_values =
      std::ranges::count(reads.ranges, RangeDetail::values, &NamedRange::detail) > 0;
  const Rows& source = wants_values ? rows : heads;
  for (const NamedRange& named : reads.ranges) {
    if (named.detail == RangeDetail::existence) continue;
    if (const Status scanned = scan_rows(source, rows_of(named.range), nullptr, visit); !scanned)
      return scanned.error();
  }
  // Last, because their keys have no values and do not count toward the limits.
  for (const NamedRange& named : reads.ranges) {
    if (named.detail != RangeDetail::existence) continue;
    if (const Status scanned = scan_for_existence(rows, named.range, owned, found); !scanned)
      return scanned.error();
  }
  std::vector<RangedKey> ranged;
  ranged.reserve(found.size());
  for (auto& [key, state] : found) ranged.push_back({key, std::move(state)});
  return ranged;
}

/// What a read needs to know of the leader, copied for another thread.
struct ReadTerms {
  ReadTerms(const Journal& journal, const Ownership& ownership, SharedIndexes maintained)
      : time(journal.key_time() + journal.lead()),
        size_max(journal.limits().read_size),
        owned(ownership.filter()),
        indexes(std::move(maintained)) {
    if (!indexes.empty()) layout = ownership.layout();
  }

  ShardTime time;
  std::uint64_t size_max;
  OwnerFilter owned;
  SharedIndexes indexes;
  KeyLayout layout;  // only if there are indexes
  bool all_applied = false;
};

/// `pending(key)` returns the overlay's row, or null.
template <class Overlay>
Result<SeenRows> read_through(const Overlay& pending, const Rows& rows, ReadMode mode,
                              const ReadSet& reads, ReadTerms terms) {
  SeenRows seen;
  const auto get = [&](const std::string& key,
                       ByteSlice slice) -> Result<std::optional<SharedBytes>> {
    const Journal::PendingRow* const row = pending(key);
    if (row == nullptr) return rows.get(key, {.mode = mode, .body = slice});
    seen.ticket = std::max(seen.ticket, row->ticket);
    return row->value;
  };
  seen.read.time = terms.time;
  seen.read.keys.reserve(reads.keys.size());
  std::uint64_t wanted_size = 0;
  kv::RecordFetcher fetcher(rows, {});
  const auto is_fetched = [&](const std::string& key) {
    return mode == ReadMode::blocking && pending(key) == nullptr;
  };
  if (mode == ReadMode::blocking)
    for (const NamedKey& named : reads.keys)
      if (std::string key = row_key(RowKind::key, named.key); is_fetched(key))
        fetcher.add(std::move(key), named.with_value ? named.slice : no_bytes);
  for (const NamedKey& named : reads.keys) {
    const std::string key = row_key(RowKind::key, named.key);
    const Result<std::optional<SharedBytes>> stored =
        is_fetched(key) ? fetcher.next() : get(key, named.with_value ? named.slice : no_bytes);
    if (!stored) return stored.error();
    KeyState& state = seen.read.keys.emplace_back();
    if (!*stored) continue;
    std::optional<KeyRow> row = decode_key_row(**stored);
    if (!row) return corrupt_row(key);
    state = key_state_of(std::move(*row), named.with_value, wanted_size, terms.size_max);
  }
  if (!reads.receipt.empty()) {
    Result<std::optional<SharedBytes>> stored = get(row_key(RowKind::receipt, reads.receipt), {});
    if (!stored) return stored.error();
    seen.read.receipt = std::move(*stored);
  }
  if (!reads.ranges.empty()) {
    Result<std::vector<RangedKey>> ranged = scan_ranges(rows, reads, terms.owned);
    if (!ranged) return ranged.error();
    seen.read.ranged = std::move(*ranged);
  }
  if (terms.indexes.empty() && reads.claims.empty()) return seen;
  const IndexSource source{terms.layout, mode,
                           [&get](const std::string& key) { return get(key, {}); },
                           terms.all_applied ? &rows : nullptr};
  if (const Status read = read_indexed(std::move(terms.indexes), reads, source, seen.read); !read)
    return read.error();
  return seen;
}

}  // namespace

Result<SeenRows> KeyReader::try_read(const ReadSet& reads) const {
  if (!reads.ranges.empty()) return Error{ErrorCode::would_block, "a range needs a scan"};
  const auto pending = [this](const std::string& key) { return journal_.pending(key); };
  return read_through(pending, effects_.rows(), ReadMode::cached, reads,
                      ReadTerms(journal_, ownership_, indexes_.maintained_for(reads)));
}

void KeyReader::read(const ReadSet& reads, std::move_only_function<void(Result<SeenRows>)> done) {
  if (!reads.ranges.empty()) return read_applied(reads, std::move(done));
  Result<SeenRows> seen = try_read(reads);
  if (seen || seen.error().code != ErrorCode::would_block) {
    effects_.defer(
        [done = std::move(done), seen = std::move(seen)]() mutable { done(std::move(seen)); });
    return;
  }
  std::map<std::string, Journal::PendingRow> copies;
  const auto copy = [&](std::string key) {
    if (const Journal::PendingRow* const row = journal_.pending(key))
      copies.emplace(std::move(key), *row);
  };
  for (const NamedKey& named : reads.keys) copy(row_key(RowKind::key, named.key));
  for (const std::string& claim : reads.claims) copy(claim);
  copy(row_key(RowKind::receipt, reads.receipt));
  const auto shared = std::make_shared<const ReadSet>(reads);
  effects_.offload(
      [shared, copies = std::move(copies),
       terms = ReadTerms(journal_, ownership_, indexes_.maintained_for(reads))](const Rows& rows) {
        const auto pending = [&copies](const std::string& key) {
          const auto found = copies.find(key);
          return found == copies.end() ? nullptr : &found->second;
        };
        return read_through(pending, rows, ReadMode::blocking, *shared, terms);
      },
      [this, shared, done = std::move(done)](Result<SeenRows> found) mutable {
        if (found || found.error().code != ErrorCode::would_block) return done(std::move(found));
        read_applied(*shared, std::move(done));
      });
}

// The rows are held, so once the earlier writes are applied no pending write concerns them.
void KeyReader::read_applied(ReadSet reads, std::move_only_function<void(Result<SeenRows>)> done) {
  ReadTerms taken(journal_, ownership_, indexes_.maintained_for(reads));
  taken.all_applied = true;
  auto job = [reads = std::move(reads),
              terms = std::move(taken)](const Rows& rows) -> Result<SeenRows> {
    const auto none = [](const std::string&) -> const Journal::PendingRow* { return nullptr; };
    return read_through(none, rows, ReadMode::blocking, reads, terms);
  };
  journal_.after_apply([this, job = std::move(job), done = std::move(done)]() mutable {
    effects_.offload(std::move(job), std::move(done));
  });
}

}  // namespace ouro::strong
