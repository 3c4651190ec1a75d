// Which idempotency keys a converted bucket rejects, because its predecessor may have applied them.
#pragma once

#include "base/coding.hpp"
#include "base/text.hpp"
#include "cluster/state/retry_fence.hpp"
#include "kv/model/sessions.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Has the key NAME/BUCKET for each request that a fence lists.
constexpr std::string_view fenced_requests_bucket = ".ouro-retries";

/// That NAME. `key` is the hash64() of the idempotency key.
inline std::string fenced_request_name(std::uint64_t key, bool opaque) {
  std::string bytes;
  put_big64(bytes, key);
  return (opaque ? "o" : "s") + to_hex(bytes);
}
inline bool names_opaque_request(std::string_view name) { return name.starts_with('o'); }

/// Whether a fence at `birth` rejects the request without listing it.
inline bool is_born_before(const SessionTag& tag, std::uint64_t birth) {
  return tag && tag.birth <= birth;
}

enum class FenceVerdict : std::uint8_t { passes, too_old, too_old_if_listed };

inline FenceVerdict judge_by_fence(const cluster::RetryFence& fence, const SessionTag& tag,
                                   std::uint64_t now) {
  if (is_born_before(tag, fence.birth)) return FenceVerdict::too_old;
  const bool listed = tag ? fence.lists_sessions : fence.lists_opaque;
  return listed && now < fence.listed_until() ? FenceVerdict::too_old_if_listed
                                              : FenceVerdict::passes;
}

}  // namespace ouro::kv
