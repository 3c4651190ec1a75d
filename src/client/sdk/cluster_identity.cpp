#include "client/sdk/cluster_identity.hpp"

namespace ouro::sdk {

ClusterIdentity::Snapshot ClusterIdentity::current() const {
  const std::lock_guard guard(mutex_);
  return current_;
}

std::uint64_t ClusterIdentity::generation() const {
  const std::lock_guard guard(mutex_);
  return current_.generation;
}

bool ClusterIdentity::observe(std::string_view id, std::uint64_t generation, bool is_seed) {
  const std::lock_guard guard(mutex_);
  std::string& own = current_.id;
  if (generation != current_.generation || (own.empty() && !is_seed)) return false;
  if (own.empty()) own = id;
  return id == own;
}

bool ClusterIdentity::leave(std::uint64_t generation) {
  const std::lock_guard guard(mutex_);
  if (generation != current_.generation) return false;
  current_ = {.generation = generation + 1};
  return true;
}

}  // namespace ouro::sdk
