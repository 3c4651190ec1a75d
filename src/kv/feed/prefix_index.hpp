// Finds the entries of an ordered map whose keys are prefixes of a text. Pure.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ouro::kv {

template <class Value>
using PrefixIndex = std::multimap<std::string, Value, std::less<>>;

/// The longest prefix of `text` with which `other` begins too.
inline std::string_view common_prefix(std::string_view text, std::string_view other) {
  return {text.begin(), std::ranges::mismatch(text, other).in1};
}

/// Passes the value of each entry whose key is a prefix of `text` to `visit`, longest key first,
/// until that returns true; returns whether it did. Skips other entries by searching, at most once
/// for each byte of `text`.
template <class OrderedMap, class Visit>
bool find_prefix(OrderedMap& index, std::string_view text, Visit visit) {
  auto at = index.upper_bound(text);
  while (at != index.begin()) {
    --at;
    if (text.starts_with(at->first)) {
      if (visit(at->second)) return true;
    } else {
      // A prefix that sorts before this key is also a prefix of this key.
      text = common_prefix(text, at->first);
      at = index.upper_bound(text);
    }
  }
  return false;
}

}  // namespace ouro::kv
