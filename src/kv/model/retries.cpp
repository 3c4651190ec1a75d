#include "kv/model/retries.hpp"

#include "base/hash.hpp"
#include "kv/model/shown.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint64_t second = 1'000'000;

Receipt receipt_of(const Sibling& value) {
  const std::uint64_t time =
      std::max<std::uint64_t>(value.stamp.microseconds() / second, Receipt::lapsed + 1);
  return {hash64(value.idempotency_key), content_hash(value), value.dot,
          static_cast<std::uint32_t>(time)};
}

std::uint64_t end_of_remains(const Sibling& value) {
  return value.removed ? value.expires : date_of(value) + remains_time;
}

bool has_lapsed(const Sibling& value, std::uint64_t now) {
  return expired(value, now) && end_of_remains(value) <= now;
}

/// Whether `value` was written when the remains of `by` answered no retry any more. A date in the
/// future comes from a wrong clock and proves nothing.
bool is_written_anew(const Sibling& value, const Sibling& by, std::uint64_t now) {
  const std::uint64_t date = date_of(value);
  const bool in_future = date > now && date - now > HybridClock::max_ahead;
  return has_lapsed(by, date) && !in_future;
}

/// Does a receipt that `by` has for another attempt at `value` hold for this one too?
bool replaces(const Sibling& by, const Receipt& receipt, const Sibling& value, std::uint64_t now) {
  // Who tries again after all that time writes anew: remains may lie there for longer.
  if (by.removed) return !is_written_anew(value, by, now);
  // Two values may each have come after another attempt at the other: then the later one stays.
  if (later(by, value)) return true;
  // A value without receipts replaces nothing in turn, so its stamp, which may be wrong, need not
  // decide.
  return value.receipts.empty() && receipt.time != Receipt::lapsed &&
         !is_written_anew(value, by, now);
}

}  // namespace

std::uint64_t content_hash(const Sibling& value) {
  if (value.removed) return 0;
  return hash64(value.value.view(), hash64(value.content_type, hash64(value.meta)));
}

std::optional<Sibling> remains_of(const Sibling& value) {
  if (value.removed) return value;
  if (value.receipts.empty() && value.idempotency_key.empty()) return std::nullopt;
  Sibling remains;
  remains.dot = value.dot;
  remains.stamp = value.stamp;
  remains.stamp_lead = value.stamp_lead;
  remains.expires = end_of_remains(value);
  remains.removed = true;
  remains.receipts = value.receipts;
  if (!value.idempotency_key.empty()) remains.receipts.push_back(receipt_of(value));
  if (remains.receipts.size() > receipts_max) remains.receipts.erase(remains.receipts.begin());
  return remains;
}

std::optional<EarlierWrite> find_earlier(const std::vector<Sibling>& live, const Sibling& value,
                                         std::uint64_t now) {
  if (value.idempotency_key.empty()) return std::nullopt;
  const std::uint64_t key = hash64(value.idempotency_key);
  // The first attempt, should there have been two at once.
  for (const Sibling& sibling : live) {
    if (has_lapsed(sibling, now)) continue;
    for (const Receipt& receipt : sibling.receipts)
      if (receipt.key == key && receipt.time != Receipt::lapsed)
        return EarlierWrite{receipt.dot, receipt.content == content_hash(value)};
    if (sibling.idempotency_key == value.idempotency_key)
      return EarlierWrite{sibling.dot, content_hash(sibling) == content_hash(value)};
  }
  return std::nullopt;
}

std::vector<Receipt> receipts_for(const std::vector<Sibling>& live, const DotSet& covered,
                                  std::uint64_t now) {
  std::vector<Receipt> receipts;
  for (const Sibling& sibling : live) {
    if (!covered.contains(sibling.dot)) continue;
    const std::size_t first = receipts.size();
    receipts.insert(receipts.end(), sibling.receipts.begin(), sibling.receipts.end());
    if (!sibling.idempotency_key.empty()) receipts.push_back(receipt_of(sibling));
    if (!has_lapsed(sibling, now)) continue;
    for (std::size_t i = first; i < receipts.size(); ++i) receipts[i].time = Receipt::lapsed;
  }
  // Siblings have some in common.
  std::ranges::sort(receipts, {}, [](const Receipt& r) { return std::tuple(r.time, r.dot); });
  const auto again = std::ranges::unique(receipts, {}, &Receipt::dot);
  receipts.erase(again.begin(), again.end());
  const auto recent = std::ranges::count_if(
      receipts, [now](const Receipt& r) { return r.time + receipt_seconds >= now / second; });
  const std::size_t most =
      std::clamp(static_cast<std::size_t>(recent), receipts_least, receipts_max);
  if (receipts.size() > most)
    receipts.erase(receipts.begin(), receipts.end() - static_cast<std::ptrdiff_t>(most));
  return receipts;
}

bool has_receipt(const Sibling& value, const std::vector<Receipt>& receipts) {
  if (value.removed || value.idempotency_key.empty() || receipts.empty()) return false;
  const std::uint64_t key = hash64(value.idempotency_key);
  return std::ranges::any_of(receipts, [&](const Receipt& receipt) {
    return receipt.key == key && receipt.content == content_hash(value);
  });
}

std::uint64_t end_of_delete(const std::vector<Sibling>& live, std::uint64_t now) {
  std::uint64_t end = now + remains_time;
  for (const Sibling& sibling : live) end = std::max(end, end_of_remains(sibling));
  return end;
}

DotSet replaced_attempts(const std::vector<Sibling>& live, std::uint64_t now) {
  struct Known {
    std::uint64_t key = 0;
    const Receipt* receipt = nullptr;
    const Sibling* by = nullptr;
  };
  DotSet dots;
  if (live.size() < 2) return dots;
  std::vector<Known> known;
  for (const Sibling& by : live)
    for (const Receipt& receipt : by.receipts) known.push_back({receipt.key, &receipt, &by});
  if (known.empty()) return dots;
  std::ranges::sort(known, {}, &Known::key);
  for (const Sibling& value : live) {
    if (value.removed || value.idempotency_key.empty()) continue;
    const std::uint64_t key = hash64(value.idempotency_key);
    const auto same_key = std::ranges::equal_range(known, key, {}, &Known::key);
    if (same_key.empty()) continue;
    const auto tells = [&value, now, content = content_hash(value)](const Known& known_write) {
      return known_write.receipt->content == content &&
             replaces(*known_write.by, *known_write.receipt, value, now);
    };
    if (std::ranges::any_of(same_key, tells)) dots.add(value.dot);
  }
  return dots;
}

}  // namespace ouro::kv
