// Builds the requests and batch operations that write documents, counters and sets.
#pragma once

#include "cli/interchange/record.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

/// The most members of one request.
constexpr std::size_t request_members_max = 1000;

/// The members of one request that changes a set.
class MemberGroup {
 public:
  /// Whether the request stays within its bounds with `member`. True for an empty group.
  bool has_room_for(std::string_view member) const;
  void add(std::string member);

  bool empty() const { return members_.empty(); }
  std::size_t size() const { return members_.size(); }

  /// The body of the PATCH. `change` is "add" or "remove".
  std::string body(std::string_view change) const;

 private:
  std::set<std::string> members_;
  std::size_t bytes_ = 0;
};

/// Why a node would reject `member` of the set `key`, if it would.
std::optional<std::string> member_violation(std::string_view key, std::string_view member);

/// The elements of a JSON array as members of the set `key`. Error invalid_argument if one is
/// neither a string nor a 64-bit integer, or has a member_violation().
Result<std::vector<std::string>> array_members(std::string_view key, std::string_view array);

/// Why the record's value cannot be stored in a bucket of `type`, if it cannot. The limits of
/// documents are left to the node.
std::optional<std::string> type_violation(const ImportRecord& record, std::string_view type);

/// Turns an exported document or counter into the plain value that reading it returns. Returns
/// false for other records, which it leaves unchanged.
bool convert_to_plain_value(ImportRecord& record);

/// The number of a counter's record; nothing if it has more than 64 bits.
std::optional<std::int64_t> counter_amount(const StoredValue& value);

}  // namespace ouro::cli
