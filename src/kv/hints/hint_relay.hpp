// Has others keep the hints of a node that leaves and cannot wait for their targets.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/hints/hint_wire.hpp"
#include "runtime/inbox.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <memory>
#include <vector>

namespace ouro::kv {

/// Who may keep a hint for `target` instead of `self`, best first: who stands in for its replicas,
/// for readers ask those, then the other nodes that stay. All are in the region of `self`.
std::vector<NodeId> other_keepers(const cluster::View& view, const HintKey& key, NodeId self);

/// For use on one loop; borrows its parts.
class HintRelay {
 public:
  struct Parts {
    Loop& loop;
    const cluster::Metadata& metadata;
    Nursery& nursery;
    NodeId self{};
  };
  explicit HintRelay(Parts parts) : parts_(parts) {}

  /// For each row whether somebody else keeps it durably now.
  Task<std::vector<bool>> pass_on(std::vector<HintRow> rows);

 private:
  struct One {
    std::size_t index = 0;
    bool kept = false;
  };
  Task<bool> pass_one(const HintRow& row);
  Task<void> pass(HintRow row, std::size_t index, std::shared_ptr<Inbox<One>> passed);

  Parts parts_;
};

}  // namespace ouro::kv
