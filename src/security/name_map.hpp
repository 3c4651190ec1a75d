// Rules that map the names in certificates and JWTs to the names of users and roles. Pure.
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {

/// A list of rules PATTERN=NAME. A `*` in a pattern matches one or more characters other than `/`,
/// `:` and `*`; if the pattern begins with "DNS:", it also stays within one label. The stars of the
/// name are replaced by those matches in order. A match must not contain the character that
/// separates it from the next in the name, so a rule with stars in its name maps no two texts to
/// the same name.
class NameMap {
 public:
  static constexpr std::size_t rules_max = 256;

  /// `rules` are separated by commas, and may be none. Error invalid_argument quotes the rule.
  /// With `escape`, each byte of a match that a name cannot contain becomes "_" and two upper-case
  /// hexadecimal digits. So does a "_" before two such digits, which keeps names distinct.
  static Result<NameMap> parse(std::string_view rules, bool escape = false);

  bool empty() const { return rules_.empty(); }
  /// Whether every pattern begins with one of `prefixes`.
  bool has_only(std::span<const std::string_view> prefixes) const;

  /// The name from the first rule whose pattern matches any of `texts`. Empty if there is no such
  /// rule, or if it gives no valid name or several: a later rule may grant more.
  std::string map(std::span<const std::string> texts) const;
  std::string map(const std::string& text) const { return map(std::span(&text, 1)); }

  bool operator==(const NameMap&) const = default;

 private:
  /// Each is the literal text before, between and after its stars.
  struct Rule {
    std::vector<std::string> pattern;
    std::vector<std::string> name;

    bool operator==(const Rule&) const = default;
  };
  /// Nothing if the pattern does not match; empty if it gives no valid name.
  std::optional<std::string> apply(const Rule& rule, std::string_view text) const;

  std::vector<Rule> rules_;
  bool escape_ = false;
};

}  // namespace ouro::security
