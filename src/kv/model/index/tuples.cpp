#include "kv/model/index/tuples.hpp"

#include "base/sha256.hpp"
#include "kv/model/index/term.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

/// A term for each field. Those of fields that are not assigned yet are empty.
using TermArray = std::array<std::string, cluster::IndexLimits::fields>;
using TermArrays = std::vector<TermArray>;
/// One bit for each field.
using FieldMask = unsigned;

std::string joined_terms(TermArray& terms) {
  for (std::size_t i = 1; i < terms.size(); ++i) terms[0] += terms[i];
  return std::move(terms[0]);
}

/// The tuples of an array are the union of its elements', and those of an object are the product of
/// its members'. The first tuple of either is made of the first tuples of the parts.
class TupleWalk {
 public:
  enum class Keep : std::uint8_t { all, lowest, highest };
  struct Options {
    Keep keep = Keep::all;
    std::size_t limit = 1;
    FieldConditions conditions{};
    bool unique = false;
  };

  TupleWalk(const TupleLayout& layout, const JsonTree& document, Options options)
      : layout_(layout), document_(document), options_(options) {}

  TermArrays run() { return product(JsonTree::root, (1U << layout_.fields.size()) - 1, 0); }
  bool overflowed() const { return overflowed_; }
  bool correlated() const { return correlated_; }

 private:
  /// Those of `mask` whose name at `depth` passes `test`.
  FieldMask named(FieldMask mask, std::size_t depth, const auto& test) const {
    for (std::size_t i = 0; i < layout_.fields.size(); ++i) {
      const JsonPath& path = layout_.fields[i].path;
      if (path.size() <= depth || !test(path[depth])) mask &= ~(1U << i);
    }
    return mask;
  }

  void add(TermArrays& set, TermArray&& terms) {
    if (options_.keep == Keep::all || set.empty()) {
      set.push_back(std::move(terms));
      if (set.size() > 2 * options_.limit) make_distinct(set);
    } else if ((terms < set.front()) == (options_.keep == Keep::lowest)) {
      set.front() = std::move(terms);
    }
  }

  void make_distinct(TermArrays& set) {
    if (set.size() < 2) return;
    std::ranges::sort(set);
    set.erase(std::unique(set.begin(), set.end()), set.end());
    overflowed_ = overflowed_ || set.size() > options_.limit;
    if (overflowed_) set.clear();
  }

  TermArrays of_field(JsonTree::Node node, std::size_t number, std::size_t depth) {
    const IndexedField& field = layout_.fields[number];
    const PathCondition* const condition = options_.conditions[number];
    const JsonScalars scalars =
        scalars_at(document_, std::span(field.path).subspan(depth), node, layout_.subscripts);
    TermArrays set;
    set.reserve(std::min(scalars.size(), options_.limit));
    for (const std::string_view scalar : scalars) {
      if (overflowed_) break;
      if (condition != nullptr && !condition->accepts(scalar)) continue;
      if (options_.unique && scalar == "null") continue;
      TermArray terms;
      const bool exact = append_term(terms[number], scalar, field.descending, field.ignore_case);
      if (options_.unique && !exact)
        terms[number] += view_of(sha256(exact_term(scalar, field.ignore_case)));
      add(set, std::move(terms));
    }
    make_distinct(set);
    return set;
  }

  TermArrays combined(const TermArrays& left, const TermArrays& right) {
    overflowed_ = overflowed_ || left.size() * right.size() > options_.limit;
    TermArrays set;
    if (overflowed_) return set;
    set.reserve(left.size() * right.size());
    for (const TermArray& a : left)
      for (const TermArray& b : right) {
        TermArray& terms = set.emplace_back(a);
        for (std::size_t i = 0; i < terms.size(); ++i) terms[i] += b[i];
      }
    return set;
  }

  // NOLINTBEGIN(misc-no-recursion): the depth is limited to json_nesting_max.
  /// The first `depth` names of all fields in `mask` lead to `node`.
  TermArrays of_fields(JsonTree::Node node, FieldMask mask, std::size_t depth) {
    const auto is_subscript = [](const std::string& name) {
      return subscript_of(name).has_value();
    };
    if (!document_.is_array(node) || named(mask, depth, is_subscript) != 0)
      return product(node, mask, depth);
    TermArrays set;
    std::size_t elements = 0;
    document_.for_each_child(node, [&](JsonTree::Node element) {
      ++elements;
      if (overflowed_) return;
      for (TermArray& terms : of_fields(element, mask, depth)) add(set, std::move(terms));
    });
    if (elements == 0) return product(node, mask, depth);
    correlated_ = correlated_ || elements > 1;
    make_distinct(set);
    return set;
  }

  TermArrays product(JsonTree::Node node, FieldMask mask, std::size_t depth) {
    if (mask == 0) return TermArrays(1);
    const auto first = static_cast<std::size_t>(std::countr_zero(mask));
    const JsonPath& path = layout_.fields[first].path;
    std::optional<JsonTree::Node> member;
    if (layout_.per_element && document_.is_object(node) && depth < path.size())
      member = document_.member(node, path[depth]);
    const auto is_same = [&](const std::string& name) { return name == path[depth]; };
    const FieldMask group = member ? named(mask, depth, is_same) : 1U << first;
    TermArrays set = member && !std::has_single_bit(group) ? of_fields(*member, group, depth + 1)
                                                           : of_field(node, first, depth);
    if (group == mask || set.empty()) return set;
    return combined(set, product(node, mask & ~group, depth));
  }
  // NOLINTEND(misc-no-recursion)

  const TupleLayout& layout_;
  const JsonTree& document_;
  const Options options_;
  bool overflowed_ = false;
  bool correlated_ = false;
};

std::optional<DocumentTuples> all_tuples(TupleWalk walk) {
  TermArrays set = walk.run();
  if (walk.overflowed()) return std::nullopt;
  DocumentTuples found{{}, walk.correlated()};
  found.tuples.reserve(set.size());
  for (TermArray& terms : set) found.tuples.push_back(joined_terms(terms));
  return found;
}

}  // namespace

std::optional<DocumentTuples> tuples_of(const TupleLayout& layout, const JsonTree& document,
                                        std::size_t limit) {
  return all_tuples({layout, document, {TupleWalk::Keep::all, limit}});
}

std::optional<DocumentTuples> unique_tuples_of(const TupleLayout& layout, const JsonTree& document,
                                               std::size_t limit) {
  return all_tuples({layout, document, {.limit = limit, .unique = true}});
}

std::optional<std::string> first_tuple(const TupleLayout& layout, const JsonTree& document,
                                       const FieldConditions& conditions, bool reverse) {
  const auto keep = reverse ? TupleWalk::Keep::highest : TupleWalk::Keep::lowest;
  TermArrays set = TupleWalk(layout, document, {keep, 1, conditions}).run();
  if (set.empty()) return std::nullopt;
  return joined_terms(set.front());
}

}  // namespace ouro::kv
