#include "kv/model/sessions.hpp"

#include "base/hash.hpp"
#include "base/text.hpp"

#include <charconv>

namespace ouro::kv {

SessionTag parse_session_key(std::string_view key) {
  constexpr std::string_view prefix = "o1.";
  constexpr std::size_t digits = 16;
  constexpr std::size_t birth_at = prefix.size() + digits + 1;
  if (!key.starts_with(prefix) || key.size() <= birth_at || key[birth_at - 1] != '.') return {};
  const std::string_view session = key.substr(prefix.size(), digits);
  const std::string_view birth = key.substr(birth_at);
  if (!is_lower_hex(session) || birth.size() > digits || birth.front() == '0') return {};
  SessionTag tag;
  if (std::from_chars(birth.data(), key.data() + key.size(), tag.birth).ptr !=
      key.data() + key.size())
    return {};
  std::from_chars(session.data(), session.data() + session.size(), tag.session, 16);
  return tag;
}

std::string operation_session_key(const SessionTag& batch, std::size_t index) {
  // The top bit makes it 16 digits long.
  const std::uint64_t session = hash64(std::to_string(index), batch.session) | std::uint64_t{1}
                                                                                   << 63;
  std::string digits(16, '0');
  std::to_chars(digits.data(), digits.data() + digits.size(), session, 16);
  return "o1." + digits + "." + std::to_string(batch.birth + index);
}

BirthFloor birth_floor(const std::vector<Sibling>& live, std::uint64_t session) {
  BirthFloor floor{session};
  for (const Sibling& entry : live) {
    floor.horizon = std::max(floor.horizon, entry.horizon);
    floor.note(entry.tag);
    for (const Receipt& receipt : entry.receipts) floor.note(receipt.tag);
  }
  return floor;
}

std::optional<std::uint64_t> reject_birth(std::uint64_t birth, const BirthFloor& floor,
                                          const TimeSpan& time) {
  // A horizon that is ahead of the time, after a clock error, rises by this with each round of
  // evictions. A larger margin would keep the time from catching up with a busy key.
  constexpr std::uint64_t margin = 1000;
  const bool may_be_forgotten = birth <= floor.horizon || birth <= floor.latest;
  const bool too_old = birth + birth_age_max < time.earliest;
  const bool too_new = birth > std::max(time.latest, floor.horizon) + birth_lead_max;
  if (!may_be_forgotten && !too_old && !too_new) return std::nullopt;
  return std::max(time.earliest, floor.horizon + margin);
}

}  // namespace ouro::kv
