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
    io(at_most(v.version, index_version_max), v.ignore_case,
       at_most(v.name, IndexLimits::name_bytes));
    io.require(v.version > 1 || v.name.empty());
  } else if (io.decoding) {
    v.name = first;
  }
  io(sequence_of(v.fields, IndexLimits::fields, at_most(IndexLimits::field_bytes)),
     at_most(v.delimiter, IndexLimits::delimiter_bytes), fixed_width(v.id), v.epoch);
}

}  // namespace ouro::cluster
