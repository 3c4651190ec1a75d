// The keys under which the members of sets are stored.
//
// A member is an ordinary empty value. Its key is the set's name, escaped and terminated, and then
// the member. Keys therefore sort by name and then by member, both in byte order.
#pragma once

#include "cluster/state/view.hpp"
#include "ring/token.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Ends a name. It occurs nowhere else in one, and sorts before all of its bytes.
constexpr char name_terminator = '\0';

/// Followed by 1 for the byte 0, and by 2 for itself.
constexpr char name_escape = '\1';

/// Appends `name` with the bytes 0 and 1 as two bytes each. That keeps byte order and prefixes.
void append_escaped(std::string& out, std::string_view name);
/// The inverse; nothing for what append_escaped() does not write.
std::optional<std::string> unescaped(std::string_view bytes);
bool is_escaped_name(std::string_view bytes);

/// With an empty member, the prefix of all keys of the set.
std::string member_key(std::string_view set, std::string_view member);

struct SetMember {
  std::string set;
  std::string member;
};
/// Nothing if `key` is not a member_key().
std::optional<SetMember> split_member_key(std::string_view key);

/// The token of a stored key of `bucket`. A member has the token of its set's name.
ring::Token token_of_key(std::uint64_t hash_seed, std::string_view bucket,
                         const cluster::BucketProperties& properties, std::string_view key);

}  // namespace ouro::kv
