#include "ring/preference_table.hpp"

namespace ouro::ring {

PreferenceTable::PreferenceTable(const Ring& ring, std::size_t n, Walk walk)
    : length_((ring.*walk)(0, n).size()) {
  nodes_.reserve(ring.arc_count() * length_);
  for (Arc arc = 0; arc < ring.arc_count(); ++arc)
    for (const NodeId node : (ring.*walk)(arc, n)) nodes_.push_back(node);
}

PreferenceTable::PreferenceTable(std::span<const PreferenceTable> tables, std::uint32_t arcs) {
  for (const PreferenceTable& table : tables) length_ += table.length_;
  nodes_.reserve(arcs * length_);
  for (Arc arc = 0; arc < arcs; ++arc)
    for (const PreferenceTable& table : tables)
      for (const NodeId node : table.list(arc)) nodes_.push_back(node);
}

}  // namespace ouro::ring
