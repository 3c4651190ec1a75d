#include "strong/leader/key_reader.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace ouro::strong {
namespace {

/// `pending(key)` returns the overlay's row, or null.
template <class Overlay>
Result<SeenRows> read_through(const Overlay& pending, const Rows& rows, ReadMode mode,
                              const ReadSet& reads, ShardTime time) {
  SeenRows seen;
  const auto get = [&](const std::string& key) -> Result<std::optional<SharedBytes>> {
    const Journal::PendingRow* const row = pending(key);
    if (row == nullptr) return rows.get(key, {.mode = mode});
    seen.ticket = std::max(seen.ticket, row->ticket);
    return row->value;
  };
  seen.read.time = time;
  seen.read.keys.reserve(reads.keys.size());
  std::uint64_t wanted_size = 0;
  for (const NamedKey& named : reads.keys) {
    const std::string key = row_key(RowKind::key, named.key);
    const Result<std::optional<SharedBytes>> stored = get(key);
    if (!stored) return stored.error();
    KeyState& state = seen.read.keys.emplace_back();
    if (!*stored) continue;
    std::optional<KeyRow> row = from_bytes<KeyRow>(**stored);
    if (!row) return corrupt_row(key);
    state.size = row->value.size() + row->meta.size();
    if (named.with_value) wanted_size += state.size;
    if (!named.with_value || wanted_size > txn_read_size_max) {
      row->value = {};
      row->meta.clear();
    }
    state.row = std::move(*row);
  }
  if (!reads.receipt.empty()) {
    Result<std::optional<SharedBytes>> stored = get(row_key(RowKind::receipt, reads.receipt));
    if (!stored) return stored.error();
    seen.read.receipt = std::move(*stored);
  }
  return seen;
}

}  // namespace

Result<SeenRows> KeyReader::try_read(const ReadSet& reads) const {
  const auto pending = [this](const std::string& key) { return journal_.pending(key); };
  return read_through(pending, effects_.rows(), ReadMode::cached, reads, journal_.time());
}

void KeyReader::read(const ReadSet& reads, UniqueFunction<void(Result<SeenRows>)> done) {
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
  copy(row_key(RowKind::receipt, reads.receipt));
  effects_.offload(
      [reads, copies = std::move(copies), time = journal_.time()](const Rows& rows) {
        const auto pending = [&copies](const std::string& key) {
          const auto found = copies.find(key);
          return found == copies.end() ? nullptr : &found->second;
        };
        return read_through(pending, rows, ReadMode::blocking, reads, time);
      },
      std::move(done));
}

}  // namespace ouro::strong
