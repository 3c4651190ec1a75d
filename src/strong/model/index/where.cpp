#include "strong/model/index/where.hpp"

#include "cluster/state/indexes.hpp"
#include "kv/model/index/query.hpp"

#include <string>
#include <utility>

namespace ouro::strong {
namespace {

Outcome<kv::Filter> filter_of(const Compare& compare) {
  if (compare.value.size() > kv::query_size_max)
    return Failure{FailureCode::invalid_argument,
                   "where may have up to " + std::to_string(kv::query_size_max) + " bytes"};
  JsonTree tree;
  if (!tree.parse(compare.value.view()))
    return Failure{FailureCode::invalid_argument, "where is not valid JSON: " + tree.problem()};
  Result<kv::Filter> filter = kv::Filter::parse(tree, JsonTree::root);
  if (!filter) return Failure{FailureCode::invalid_argument, filter.error().message};
  for (const std::string& path : compare.ignore_case) filter->ignore_case_of(kv::split_path(path));
  return *std::move(filter);
}

}  // namespace

std::optional<Failure> check_where(const Compare& compare) {
  if (compare.target != Compare::Target::where) return std::nullopt;
  if (compare.range || !compare.field.empty())
    return Failure{FailureCode::invalid_argument, "where takes a key, and no range or field"};
  if (compare.ignore_case.size() > cluster::IndexLimits::fields)
    return Failure{FailureCode::invalid_argument, "where ignores the case of too many fields"};
  const Outcome<kv::Filter> filter = filter_of(compare);
  if (!filter) return filter.error();
  return std::nullopt;
}

Outcome<bool> where_passes(const Compare& compare, std::string_view value) {
  const Outcome<kv::Filter> filter = filter_of(compare);
  if (!filter) return filter.error();
  JsonTree document;
  const bool matches = document.parse_object(value) && filter->matches(document);
  return matches == (compare.op == Compare::Op::equal);
}

}  // namespace ouro::strong
