// Views of an entry that do not depend on whether its value is separated.
#pragma once

#include "engine/entry.hpp"
#include "engine/table/block.hpp"
#include "engine/value/value_format.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ouro::engine {

/// What the hooks of a TableSpec are given: the head of a separated value, or else the value.
inline std::string_view head_of(const Entry& entry) {
  return entry.kind == EntryKind::separated ? value_pointer(entry.value).head : entry.value;
}

/// The bytes that the entry takes in a value file.
inline std::size_t stored_body_size(const Entry& entry) {
  return entry.kind == EntryKind::separated ? value_pointer(entry.value).stored_size : 0;
}

/// Divides the stored size of a block among its entries, and adds their bodies.
class StoredSizes {
 public:
  StoredSizes(const Block& block, std::uint64_t stored_size) {
    double raw = 0;
    for (std::size_t i = 0; i < block.count(); ++i) raw += raw_size(block.entry(i));
    ratio_ = static_cast<double>(stored_size) / raw;
  }

  double of(const Entry& entry) const {
    return raw_size(entry) * ratio_ + static_cast<double>(stored_body_size(entry));
  }

 private:
  static double raw_size(const Entry& entry) {
    return static_cast<double>(entry.key.size() + entry.value.size());
  }

  double ratio_ = 1;
};

}  // namespace ouro::engine
