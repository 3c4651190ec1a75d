// Decides whether a read can be answered from partial values. Pure.
#pragma once

#include "kv/coordinator/quorum_read.hpp"
#include "kv/model/object.hpp"
#include "kv/request.hpp"

namespace ouro::kv {

/// What a client is shown of one value, whole or partial.
FoundValue found_value_of(const Sibling& sibling);

/// False if the response needs more of a partial value than `object` has.
bool has_wanted_bytes(const ReadQuestion& question, const Object& object);

}  // namespace ouro::kv
