// Dots as records and digests hold them.
#pragma once

#include "base/coding.hpp"
#include "kv/model/dot.hpp"
#include "kv/model/strict_reader.hpp"

#include <cstdint>
#include <limits>

namespace ouro::kv {

inline void put_dot(Writer& out, const Dot& dot) {
  out.varint(to_integer(dot.actor.node));
  out.varint(dot.actor.boot);
  out.varint(dot.counter);
}

inline Dot read_dot(StrictReader& strict) {
  constexpr std::uint64_t max32 = std::numeric_limits<std::uint32_t>::max();
  Dot dot;
  dot.actor.node = NodeId(static_cast<std::uint32_t>(strict.number(max32)));
  dot.actor.boot = static_cast<Boot>(strict.number(max32));
  dot.counter = strict.number(counter_max);
  if (!well_formed(dot)) strict.refuse();
  return dot;
}

inline void put_digested_dot(Writer& out, const Dot& dot) {
  out.fixed(to_integer(dot.actor.node));
  out.fixed(dot.actor.boot);
  out.fixed(dot.counter);
}

}  // namespace ouro::kv
