// What a shard holds beside its keys, and a conversion of its bucket cannot copy.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::strong {

/// Response: Inventory.
struct InventoryCall {
  std::uint64_t fence_birth = 0;  ///< Of the cluster::RetryFence. 0: no requests are listed.
  std::string position{};         ///< Inventory::next of the previous page, or empty.
};

struct Inventory {
  std::uint64_t leases = 0;             ///< That are live. Only shard 0 has any.
  std::vector<std::string> examples{};  ///< Describes a few of them, each with a lock and a key.
  /// The kv::fenced_request_name() of each receipt that the fence must list.
  std::vector<std::string> requests{};
  std::string next{};  ///< Empty: there are no more requests.
};

}  // namespace ouro::strong
