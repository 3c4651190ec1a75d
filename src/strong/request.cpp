#include "strong/request.hpp"

#include "base/coding.hpp"
#include "base/text.hpp"

#include <array>

namespace ouro::strong {

std::string format_revision(Revision revision) {
  std::string bytes;
  put_big64(bytes, revision);
  return to_hex(bytes);
}

std::optional<Revision> parse_revision(std::string_view text) {
  if (text.size() != 16) return std::nullopt;
  return parse_integer<Revision>(text, 16);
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
                                       "expiry_unconfirmed",
                                       "restoring",
                                       "not_a_document",
                                       "quota_exceeded",
                                       "invalid_item",
                                       "unique_violation",
                                       "index_failed",
                                       "index_building",
                                       "unknown_index",
                                       "bad_query",
                                       "wrong_type",
                                       "no_table"};
  static_assert(names.size() == static_cast<std::size_t>(FailureCode::no_table));
  return names.at(static_cast<std::size_t>(code) - 1);
}

}  // namespace ouro::strong
