// A large piece of background work, asked for bit by bit: others get their turns in between.
#pragma once

#include "kv/flow/governor.hpp"
#include "runtime/coroutine.hpp"

#include <cstddef>

namespace ouro::kv {

/// At the slowest pace an eighth of a second: nobody behind it waits for longer at once.
constexpr std::size_t admitted_at_once = 256 << 10;

inline Task<void> admit_in_pieces(Governor& governor, std::size_t bytes) {
  for (; bytes > admitted_at_once; bytes -= admitted_at_once)
    co_await governor.admit(admitted_at_once);
  co_await governor.admit(bytes);
}

}  // namespace ouro::kv
