#include "strong/request.hpp"

#include <array>
#include <charconv>

namespace ouro::strong {

std::string format_revision(Revision revision) {
  std::string text(16, '0');
  for (std::size_t at = text.size(); revision != 0; revision >>= 4)
    text[--at] = "0123456789abcdef"[revision & 15];
  return text;
}

std::optional<Revision> parse_revision(std::string_view text) {
  if (text.size() != 16) return std::nullopt;
  Revision revision = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), revision, 16);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return revision;
}

std::string_view name(FailureCode code) {
  static constexpr std::array names = {"invalid_argument",
                                       "not_strong",
                                       "bad_ttl",
                                       "forbidden",
                                       "lease_not_found",
                                       "lock_not_found",
                                       "lock_held",
                                       "not_a_number",
                                       "overflow",
                                       "too_many",
                                       "cursor_too_old",
                                       "fenced",
                                       "precondition_failed",
                                       "value_too_large",
                                       "txn_too_large",
                                       "key_reused",
                                       "no_leader",
                                       "overloaded",
                                       "key_busy",
                                       "timeout",
                                       "no_space",
                                       "storage",
                                       "quorum_not_met",
                                       "expiry_unconfirmed"};
  static_assert(names.size() == static_cast<std::size_t>(FailureCode::expiry_unconfirmed));
  return names.at(static_cast<std::size_t>(code) - 1);
}

}  // namespace ouro::strong
