#include "tests/consistency/linearizability.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace ouro::consistency {
namespace {

using RegisterKind = RegisterOperation::Kind;

constexpr std::size_t search_states_max = 2'000'000;
/// Stands for every value that no operation read or expected, since they are interchangeable.
constexpr std::uint64_t unobserved_value = std::numeric_limits<std::uint64_t>::max();

/// The register after `operation`, or nothing if the operation cannot run on `value`.
std::optional<std::uint64_t> value_after(const RegisterOperation& operation, std::uint64_t value) {
  if (operation.kind == RegisterKind::write) return operation.value;
  if (operation.kind == RegisterKind::swap)
    return value == operation.expected ? std::optional(operation.value) : std::nullopt;
  const bool fits =
      operation.kind == RegisterKind::read ? value == operation.value : value != operation.expected;
  return fits ? std::optional(value) : std::nullopt;
}

std::string describe(const RegisterOperation& operation) {
  const std::string value = std::to_string(operation.value);
  const std::string expected = std::to_string(operation.expected);
  std::string text = "failed compare with " + expected;
  if (operation.kind == RegisterKind::read) text = "read of " + value;
  if (operation.kind == RegisterKind::write) text = "write of " + value;
  if (operation.kind == RegisterKind::swap) text = "swap from " + expected + " to " + value;
  return text + " during [" + std::to_string(operation.interval.called) + ", " +
         std::to_string(operation.interval.returned) + "]";
}

/// A prefix of a linearization.
struct Prefix {
  std::size_t first_open = 0;      // all applied operations before this index are in the prefix
  std::set<std::size_t> beyond{};  // and these after it
  std::uint64_t value = 0;
  bool ends_with_unknown = false;
  std::set<std::size_t> unknown{};
};

class RegisterSearch {
 public:
  explicit RegisterSearch(const std::vector<RegisterOperation>& history) {
    std::set<std::uint64_t> observed;
    for (const RegisterOperation& operation : history) {
      if (operation.kind == RegisterKind::write) continue;
      observed.insert(operation.kind == RegisterKind::read ? operation.value : operation.expected);
    }
    for (RegisterOperation operation : history) {
      if (operation.outcome == Outcome::applied) applied_.push_back(operation);
      const bool writes =
          operation.kind == RegisterKind::write || operation.kind == RegisterKind::swap;
      if (operation.outcome != Outcome::unknown || !writes) continue;
      if (!observed.contains(operation.value)) operation.value = unobserved_value;
      unknown_.push_back(operation);
    }
    const auto called = [](const RegisterOperation& of) { return of.interval.called; };
    std::ranges::sort(applied_, {}, called);
    std::ranges::sort(unknown_, {}, called);
  }

  std::optional<std::string> run() {
    stack_.emplace_back();
    std::size_t furthest = 0;
    for (std::size_t states = 0; !stack_.empty(); ++states) {
      if (states > search_states_max)
        return "the search exceeded its bound at the " + describe(applied_[furthest]);
      const Prefix prefix = std::move(stack_.back());
      stack_.pop_back();
      if (prefix.first_open == applied_.size()) return std::nullopt;
      furthest = std::max(furthest, prefix.first_open);
      if (!is_new(prefix)) continue;
      const std::uint64_t horizon = first_return(prefix);
      // The stack reverses this order: applied operations are tried first.
      extend_by_unknown(prefix, horizon);
      extend_by_applied(prefix, horizon);
    }
    return "no linearization includes the " + describe(applied_[furthest]);
  }

 private:
  /// An operation that was called after this position cannot be next.
  std::uint64_t first_return(const Prefix& prefix) const {
    std::uint64_t horizon = applied_[prefix.first_open].interval.returned;
    for (std::size_t i = prefix.first_open;
         i < applied_.size() && applied_[i].interval.called <= horizon; ++i)
      if (!prefix.beyond.contains(i)) horizon = std::min(horizon, applied_[i].interval.returned);
    return horizon;
  }

  /// False if an earlier prefix reached the same point with a subset of the unknown operations.
  bool is_new(const Prefix& prefix) {
    auto& earlier =
        visited_[{prefix.first_open, prefix.value, prefix.ends_with_unknown, prefix.beyond}];
    for (const std::set<std::size_t>& used : earlier)
      if (std::ranges::includes(prefix.unknown, used)) return false;
    earlier.push_back(prefix.unknown);
    return true;
  }

  /// A write directly after an unknown operation erases it, so that order need not be tried.
  static std::optional<std::uint64_t> step(const Prefix& prefix, const RegisterOperation& next) {
    if (prefix.ends_with_unknown && next.kind == RegisterKind::write) return std::nullopt;
    return value_after(next, prefix.value);
  }

  void extend_by_applied(const Prefix& prefix, std::uint64_t horizon) {
    for (std::size_t i = prefix.first_open;
         i < applied_.size() && applied_[i].interval.called <= horizon; ++i) {
      const std::optional<std::uint64_t> value = step(prefix, applied_[i]);
      if (!value || prefix.beyond.contains(i)) continue;
      Prefix& longer = stack_.emplace_back(prefix);
      longer.value = *value;
      longer.ends_with_unknown = false;
      longer.beyond.insert(i);
      while (longer.beyond.erase(longer.first_open) > 0) ++longer.first_open;
    }
  }

  void extend_by_unknown(const Prefix& prefix, std::uint64_t horizon) {
    std::set<std::pair<RegisterKind, std::uint64_t>> tried;  // equal operations: the first suffices
    for (std::size_t i = 0; i < unknown_.size() && unknown_[i].interval.called <= horizon; ++i) {
      const std::optional<std::uint64_t> value = step(prefix, unknown_[i]);
      if (!value || prefix.unknown.contains(i)) continue;
      if (!tried.emplace(unknown_[i].kind, *value).second || !is_needed(prefix, *value, horizon))
        continue;
      Prefix& longer = stack_.emplace_back(prefix);
      longer.value = *value;
      longer.ends_with_unknown = true;
      longer.unknown.insert(i);
    }
  }

  /// Whether some operation can run on `value` that cannot run on the prefix's own value.
  bool is_needed(const Prefix& prefix, std::uint64_t value, std::uint64_t horizon) const {
    const auto needs = [&](const RegisterOperation& operation) {
      return value_after(operation, value) && !value_after(operation, prefix.value);
    };
    for (std::size_t i = prefix.first_open;
         i < applied_.size() && applied_[i].interval.called <= horizon; ++i)
      if (!prefix.beyond.contains(i) && needs(applied_[i])) return true;
    for (std::size_t i = 0; i < unknown_.size() && unknown_[i].interval.called <= horizon; ++i)
      if (!prefix.unknown.contains(i) && needs(unknown_[i])) return true;
    return false;
  }

  std::vector<RegisterOperation> applied_, unknown_;
  std::vector<Prefix> stack_;
  std::map<std::tuple<std::size_t, std::uint64_t, bool, std::set<std::size_t>>,
           std::vector<std::set<std::size_t>>>
      visited_;
};

}  // namespace

std::optional<std::string> linearizability_violation(
    const std::vector<RegisterOperation>& history) {
  return RegisterSearch(history).run();
}

}  // namespace ouro::consistency
