#include "security/name_map.hpp"

#include "cluster/state/access_rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::security {
namespace {

constexpr std::string_view dns_prefix = "DNS:";

std::vector<std::string> split_at(char separator, std::string_view text) {
  std::vector<std::string> parts(1);
  for (const char c : text) {
    if (c == separator)
      parts.emplace_back();
    else
      parts.back() += c;
  }
  return parts;
}

/// What the stars between the `literals` match. Each but the last matches as little as it can.
std::optional<std::vector<std::string_view>> match_stars(const std::vector<std::string>& literals,
                                                         std::string_view text) {
  if (!text.starts_with(literals.front())) return std::nullopt;
  const std::string_view excluded = text.starts_with(dns_prefix) ? "/:*." : "/:*";
  text.remove_prefix(literals.front().size());
  std::vector<std::string_view> matches;
  for (std::size_t i = 1; i < literals.size(); ++i) {
    const std::size_t end =
        i + 1 < literals.size() ? text.find(literals[i], 1) : text.rfind(literals[i]);
    if (end == 0 || end == std::string_view::npos) return std::nullopt;
    if (matches.emplace_back(text.substr(0, end)).find_first_of(excluded) != std::string_view::npos)
      return std::nullopt;
    text.remove_prefix(end + literals[i].size());
  }
  return text.empty() ? std::optional(std::move(matches)) : std::nullopt;
}

std::string escape_match(std::string_view match) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string escaped;
  for (std::size_t i = 0; i < match.size(); ++i) {
    const char c = match[i];
    const std::string_view next = match.substr(i + 1, 2);
    const bool resembles_escape =
        c == '_' && next.size() == 2 && next.find_first_not_of(digits) == std::string_view::npos;
    const auto byte = static_cast<unsigned char>(c);
    if (!resembles_escape && cluster::check_access_name("user", std::string{'x', c}))
      escaped += c;
    else
      escaped += fmt::format("_{:02X}", byte);
  }
  return escaped;
}

Status check_rule(std::string_view pattern, std::string name) {
  const auto wrong = [](const char* why) { return Error{ErrorCode::invalid_argument, why}; };
  if (pattern.empty() || name.empty()) return wrong("a rule has the form PATTERN=NAME");
  if (pattern.front() == ' ') return wrong("remove the space before the pattern");
  if (pattern.contains("**") || name.contains("**"))
    return wrong("two stars need text between them");
  const auto stars = std::ranges::count(name, '*');
  if (stars != 0 && stars != std::ranges::count(pattern, '*'))
    return wrong("the name must have as many stars as the pattern, or none");
  if (pattern.starts_with(dns_prefix) &&
      std::ranges::any_of(pattern.substr(dns_prefix.size()),
                          [](char c) { return c >= 'A' && c <= 'Z'; }))
    return wrong("write DNS names in lower case");
  std::ranges::replace(name, '*', 'x');
  return cluster::check_access_name("user or role", name);
}

}  // namespace

Result<NameMap> NameMap::parse(std::string_view rules, bool escape) {
  NameMap map;
  map.escape_ = escape;
  if (rules.empty()) return map;
  for (const std::string& rule : split_at(',', rules)) {
    if (map.rules_.size() == rules_max)
      return Error{ErrorCode::invalid_argument,
                   "there are more than " + std::to_string(rules_max) + " rules"};
    const std::size_t equals = std::min(rule.rfind('='), rule.size());
    const std::string pattern = rule.substr(0, equals);
    const std::string name = rule.substr(std::min(equals + 1, rule.size()));
    if (const Status valid = check_rule(pattern, name); !valid)
      return Error{ErrorCode::invalid_argument, "rule \"" + rule + "\": " + valid.error().message};
    map.rules_.push_back({split_at('*', pattern), split_at('*', name)});
  }
  return map;
}

bool NameMap::has_only(std::span<const std::string_view> prefixes) const {
  return std::ranges::all_of(rules_, [prefixes](const Rule& rule) {
    return std::ranges::any_of(
        prefixes, [&rule](std::string_view prefix) { return rule.pattern[0].starts_with(prefix); });
  });
}

std::optional<std::string> NameMap::apply(const Rule& rule, std::string_view text) const {
  const auto matches = match_stars(rule.pattern, text);
  if (!matches) return std::nullopt;
  std::string name = rule.name.front();
  for (std::size_t i = 1; i < rule.name.size(); ++i) {
    const std::string_view raw = (*matches)[i - 1];
    if (raw.size() > cluster::AccessLimits::name_bytes) return std::string();
    const std::string match = escape_ ? escape_match(raw) : std::string(raw);
    if (i + 1 < rule.name.size() && match.contains(rule.name[i].front())) return std::string();
    name.append(match).append(rule.name[i]);
  }
  return cluster::check_access_name("user", name) ? name : std::string();
}

std::string NameMap::map(std::span<const std::string> texts) const {
  for (const Rule& rule : rules_) {
    bool matched = false;
    std::string found;
    for (const std::string& text : texts) {
      std::optional<std::string> name = apply(rule, text);
      matched = matched || name.has_value();
      if (!name || name->empty()) continue;
      if (!found.empty() && found != *name) return {};
      found = std::move(*name);
    }
    if (matched) return found;
  }
  return {};
}

}  // namespace ouro::security
