// The idempotency keys of simulated clients that retry a write at any later time.
#pragma once

#include "base/hash.hpp"
#include "client/sdk/write_session.hpp"
#include "kv/request.hpp"

#include <cstddef>
#include <string>

namespace ouro::node {

/// For write number `index` of a key. Half are opaque, as those of older clients, and each of the
/// others has a session of its own.
inline std::string idempotency_key_of(const std::string& key, std::size_t index, WallTime now) {
  std::string opaque = key + "-" + std::to_string(index);
  const std::uint64_t id = hash64(opaque);
  if (id % 2 == 0) return opaque;
  return sdk::WriteAttempts(sdk::Session{id, now}).key();
}

/// `attempts` includes this one.
inline kv::Attempt attempt_number(std::size_t attempts) {
  return attempts > 1 ? kv::Attempt::retry : kv::Attempt::first;
}

}  // namespace ouro::node
