// The encoding of an index definition, in the metadata and in a node's copy of it.
#pragma once

#include "base/fields.hpp"
#include "cluster/state/indexes.hpp"

#include <string>

namespace ouro::cluster {

void fields(auto& io, IndexDefinition& v) {
  // No index has an empty name, so that announces a version.
  std::string first = v.version == 1 ? v.name : std::string();
  io(at_most(first, IndexLimits::name_bytes));
  if (first.empty()) {
    constexpr unsigned has_options = 64;  // added to the version
    unsigned form = v.version + (v.unique || !v.prefix.empty() ? has_options : 0);
    io(form, v.ignore_case, at_most(v.name, IndexLimits::name_bytes));
    if ((form & has_options) != 0) io(v.unique, at_most(v.prefix, IndexLimits::prefix_bytes));
    form &= ~has_options;
    io.require(form <= index_version_max);
    if (io.decoding) v.version = static_cast<std::uint8_t>(form);
    io.require(v.version > 1 || v.name.empty());
  } else if (io.decoding) {
    v.name = first;
  }
  io(sequence_of(v.fields, IndexLimits::fields, at_most(IndexLimits::field_bytes)),
     at_most(v.delimiter, IndexLimits::delimiter_bytes), fixed_width(v.id), v.epoch);
}

}  // namespace ouro::cluster
