#include "strong/model/settled_range.hpp"

#include <algorithm>
#include <string>

namespace ouro::strong {

KeyRange common_range(const KeyRange& a, const KeyRange& b) {
  KeyRange common{std::max(a.start, b.start), a.end};
  if (a.end.empty() || (!b.end.empty() && b.end < a.end)) common.end = b.end;
  if (!common.contains(common.start)) common.start = common.end;
  return common;
}

std::optional<KeyRange> settled_range(KeyRange range, bool reverse,
                                      const std::vector<const ReadSet*>& prepared) {
  bool shortened = false;
  const auto stop_at = [&](const KeyRange& written) {
    const KeyRange common = common_range(range, written);
    if (!common.contains(common.start)) return;
    shortened = true;
    const std::string& bound = reverse ? common.end : common.start;
    if (bound.empty())
      range.start = range.end = std::string(1, '\0');  // no keys; an empty `end` would be all
    else
      (reverse ? range.start : range.end) = bound;
  };
  for (const ReadSet* const reads : prepared) {
    for (const NamedKey& named : reads->keys)
      if (named.exclusive && range.contains(named.key)) stop_at({named.key, named.key + '\0'});
    for (const NamedRange& named : reads->ranges)
      if (named.exclusive) stop_at(named.range);
  }
  if (!shortened) return std::nullopt;
  return range;
}

}  // namespace ouro::strong
