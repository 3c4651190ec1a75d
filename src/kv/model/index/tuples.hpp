// The combinations of values that a document has for the fields of an index.
#pragma once

#include "cluster/state/indexes.hpp"
#include "kv/model/index/filter.hpp"
#include "kv/model/index/path.hpp"

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

struct IndexedField {
  JsonPath path;
  bool descending = false;
  bool ignore_case = false;
};

/// A *tuple* is the concatenation of one term for each field.
struct TupleLayout {
  std::vector<IndexedField> fields{};
  /// Some paths begin alike, and below an array their values are combined only within an element.
  /// Otherwise every combination is a tuple.
  bool per_element = false;
  Subscripts subscripts = Subscripts::followed;
};

struct DocumentTuples {
  std::vector<std::string> tuples;  ///< Distinct.
  /// Values of different elements were kept apart, so some combinations have no tuple.
  bool correlated = false;
};

/// Nothing if there are more than `limit`.
std::optional<DocumentTuples> tuples_of(const TupleLayout& layout, const JsonTree& document,
                                        std::size_t limit);

/// The combinations that a unique index compares: those without a null, in an encoding that is
/// equal only for equal values and never changes. Nothing if there are more than `limit`.
std::optional<DocumentTuples> unique_tuples_of(const TupleLayout& layout, const JsonTree& document,
                                               std::size_t limit);

/// For each field, the condition that must accept its value, or null.
using FieldConditions = std::array<const PathCondition*, cluster::IndexLimits::fields>;

/// The lowest accepted tuple, or the highest if `reverse`. The time is linear in the document,
/// however many tuples it has.
std::optional<std::string> first_tuple(const TupleLayout& layout, const JsonTree& document,
                                       const FieldConditions& conditions, bool reverse);

}  // namespace ouro::kv
