#include "kv/model/types/share.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "kv/model/object.hpp"

#include <algorithm>
#include <functional>

namespace ouro::kv {
namespace {

__extension__ using CounterBits = unsigned __int128;

/// Zigzag, so that small negative numbers are short; then the low and the high half.
void put_counter_value(Writer& out, CounterValue value) {
  const CounterBits doubled = static_cast<CounterBits>(value) << 1;
  const CounterBits bits = value < 0 ? ~doubled : doubled;
  out.varint(static_cast<std::uint64_t>(bits));
  out.varint(static_cast<std::uint64_t>(bits >> 64));
}

CounterValue read_counter_value(Reader& reader) {
  CounterBits bits = reader.varint();
  bits |= CounterBits{reader.varint()} << 64;
  return static_cast<CounterValue>((bits & 1) != 0 ? ~(bits >> 1) : bits >> 1);
}

void put_sequence(Writer& out, const ShareSequence& sequence) {
  out.varint(sequence.epoch);
  out.varint(sequence.counter);
}

ShareSequence read_sequence(Reader& reader) {
  ShareSequence sequence;
  sequence.epoch = reader.varint();
  sequence.counter = reader.varint();
  return sequence;
}

namespace attempt_flag {
constexpr std::uint64_t removes = 1, tagged = 2, retry = 4;
}

void put_attempts(Writer& out, const std::vector<CounterAttempt>& attempts) {
  out.varint(attempts.size());
  for (const CounterAttempt& attempt : attempts) {
    out.fixed(attempt.request);
    out.fixed(attempt.time);
    out.varint((attempt.removes ? attempt_flag::removes : 0) |
               (attempt.tag ? attempt_flag::tagged : 0) |
               (attempt.tag.retry ? attempt_flag::retry : 0));
    out.varint(attempt.slot);
    put_sequence(out, attempt.sequence);
    put_counter_value(out, attempt.amount);
    if (!attempt.tag) continue;
    out.fixed(attempt.tag.session);
    out.varint(attempt.tag.birth - 1);
  }
}

std::vector<CounterAttempt> read_attempts(Reader& reader, std::size_t count_max) {
  std::vector<CounterAttempt> attempts(reader.varint_up_to(count_max));
  for (CounterAttempt& attempt : attempts) {
    attempt.request = reader.fixed<std::uint64_t>();
    attempt.time = reader.fixed<std::uint32_t>();
    const std::uint64_t flags =
        reader.varint_up_to(attempt_flag::removes | attempt_flag::tagged | attempt_flag::retry);
    attempt.removes = (flags & attempt_flag::removes) != 0;
    attempt.tag.retry = (flags & attempt_flag::retry) != 0;
    attempt.slot = reader.varint();
    attempt.sequence = read_sequence(reader);
    attempt.amount = read_counter_value(reader);
    const bool tagged = (flags & attempt_flag::tagged) != 0;
    if (attempt.tag.retry && !tagged) reader.fail();
    if (!tagged) continue;
    attempt.tag.session = reader.fixed<std::uint64_t>();
    attempt.tag.birth = reader.varint_up_to(birth_max - 1) + 1;
  }
  return attempts;
}

}  // namespace

std::string decimal(CounterValue value) {
  auto rest = static_cast<CounterBits>(value);
  if (value < 0) rest = ~rest + 1;
  std::string text;
  do {
    text += static_cast<char>('0' + static_cast<int>(rest % 10));
    rest /= 10;
  } while (rest != 0);
  if (value < 0) text += '-';
  std::ranges::reverse(text);
  return text;
}

std::optional<CounterValue> parse_decimal(std::string_view text) {
  constexpr std::size_t digits_max = 36;
  const bool negative = text.starts_with('-');
  text.remove_prefix(negative ? 1 : 0);
  if (text.empty() || text.size() > digits_max) return std::nullopt;
  CounterValue value = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    value = value * 10 + (digit - '0');
  }
  return negative ? -value : value;
}

std::string encode_counter_entry(const CounterEntry& entry) {
  check(entry.recent.size() <= tagged_receipts_max &&
        entry.repeated.size() <= repeated_attempts_max);
  constexpr std::size_t item_size_max = 10 * varint_size_max;
  const std::size_t items = 2 + entry.floors.size() + entry.recent.size() + entry.repeated.size();
  std::string bytes;
  {
    Writer out(bytes, items * item_size_max);
    out.varint(entry.share ? 1 : 0);
    if (entry.share) {
      out.varint(entry.share->slot);
      put_sequence(out, entry.share->first);
      put_sequence(out, entry.share->last);
      put_counter_value(out, entry.share->total);
    }
    out.varint(entry.floors.size());
    for (const ShareFloor& floor : entry.floors) {
      out.varint(floor.slot);
      put_sequence(out, floor.sequence);
      put_counter_value(out, floor.total);
    }
    put_attempts(out, entry.recent);
    put_attempts(out, entry.repeated);
    if (entry.horizon != 0) out.varint(entry.horizon - 1);
  }
  return bytes;
}

std::optional<CounterEntry> decode_counter_entry(std::string_view bytes) {
  constexpr std::size_t floor_size_min = 5;
  Reader reader(bytes);
  CounterEntry entry;
  if (reader.varint_up_to(1) == 1) {
    Share& share = entry.share.emplace();
    share.slot = reader.varint();
    share.first = read_sequence(reader);
    share.last = read_sequence(reader);
    share.total = read_counter_value(reader);
    if (share.last < share.first) return std::nullopt;
  }
  entry.floors.resize(reader.varint_up_to(bytes.size() / floor_size_min));
  for (ShareFloor& floor : entry.floors) {
    floor.slot = reader.varint();
    floor.sequence = read_sequence(reader);
    floor.total = read_counter_value(reader);
  }
  entry.recent = read_attempts(reader, tagged_receipts_max);
  entry.repeated = read_attempts(reader, repeated_attempts_max);
  if (reader.ok() && !reader.finished()) entry.horizon = reader.varint_up_to(birth_max - 1) + 1;
  const bool sorted = std::ranges::adjacent_find(entry.floors, std::greater_equal<>(),
                                                 &ShareFloor::slot) == entry.floors.end();
  if (!reader.finished() || !sorted) return std::nullopt;
  return entry;
}

}  // namespace ouro::kv
