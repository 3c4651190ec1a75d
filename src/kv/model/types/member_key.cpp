#include "kv/model/types/member_key.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

namespace {

bool is_plain_name(std::string_view bytes) {
  return std::ranges::none_of(bytes,
                              [](char c) { return c == name_terminator || c == name_escape; });
}

}  // namespace

void append_escaped(std::string& out, std::string_view name) {
  for (const char c : name) {
    if (c == name_terminator || c == name_escape)
      out.append(1, name_escape).append(1, static_cast<char>(c + 1));
    else
      out += c;
  }
}

std::optional<std::string> unescaped(std::string_view bytes) {
  if (is_plain_name(bytes)) return std::optional<std::string>(bytes);
  std::string name;
  name.reserve(bytes.size());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    char c = bytes[i];
    if (c == name_terminator) return std::nullopt;
    if (c == name_escape) {
      if (++i == bytes.size() || (bytes[i] != '\1' && bytes[i] != '\2')) return std::nullopt;
      c = static_cast<char>(bytes[i] - 1);
    }
    name += c;
  }
  return name;
}

bool is_escaped_name(std::string_view bytes) { return is_plain_name(bytes) || unescaped(bytes); }

std::string member_key(std::string_view set, std::string_view member) {
  std::string key;
  key.reserve(set.size() + 1 + member.size());
  append_escaped(key, set);
  key += name_terminator;
  key += member;
  return key;
}

std::optional<SetMember> split_member_key(std::string_view key) {
  const std::size_t end = key.find(name_terminator);
  if (end == 0 || end == std::string_view::npos) return std::nullopt;
  std::optional<std::string> set = unescaped(key.substr(0, end));
  if (!set) return std::nullopt;
  return SetMember{*std::move(set), std::string(key.substr(end + 1))};
}

ring::Token token_of_key(std::uint64_t hash_seed, std::string_view bucket,
                         const cluster::BucketProperties& properties, std::string_view key) {
  const auto token_of = [&](std::string_view name) {
    return ring::token_of(hash_seed, bucket, ring::placement_part(name, properties.placement));
  };
  if (properties.type != cluster::BucketType::set) return token_of(key);
  const std::string_view escaped = key.substr(0, key.find(name_terminator));
  if (!escaped.contains(name_escape)) return token_of(escaped);
  return token_of(unescaped(escaped).value_or(std::string(escaped)));
}

}  // namespace ouro::kv
