// How much lies in each arc?
//
// Nobody counts while writing. A node reads the beginning of each arc that it has and goes by how
// far it came: tokens are hashes, so keys lie evenly. Small arcs are read whole, and exact.
#pragma once

#include "base/lane.hpp"
#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"
#include "runtime/message.hpp"
#include "runtime/nursery.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace ouro {
template <class Message>
class Inbox;
}

namespace ouro::kv {

/// Bytes of keys and records in one replica.
using SizeByArc = std::map<ArcId, std::uint64_t>;

/// Adds what `db` has of the arc, reading about `sample` bytes at most. Blocking.
Status add_size(SizeByArc& sizes, engine::Db& db, const cluster::View& view, ring::Arc arc,
                std::size_t sample);

/// Message::kind. For ever.
enum class SizesKind : std::uint16_t { sizes = 152, sizes_reply = 153 };
Message encode_sizes_request();
Message encode(const SizeByArc& sizes);
Result<SizeByArc> decode_sizes(const Message& message);

/// Measures this node's arcs when asked, and remembers the answer for half a minute. For use on one
/// loop. Borrows its parts.
class ArcSizes {
 public:
  struct Parts {
    engine::Db& db;
    Lane& lane;
    Loop& loop;
    const cluster::Metadata& metadata;
    NodeId self;
  };
  explicit ArcSizes(Parts parts);
  Task<void> close();

  static bool takes(std::uint16_t kind) {
    return kind == static_cast<std::uint16_t>(SizesKind::sizes);
  }
  Task<Message> answer();

  /// What was measured last; nothing before the first time. Does not wait: what is old is measured
  /// anew for whoever asks next.
  std::optional<SizeByArc> latest();

  /// By family and arc, of all nodes that answer before the deadline: the largest replica of each.
  Task<std::map<unsigned, std::vector<std::uint64_t>>> of_cluster(Instant deadline);

 private:
  Task<SizeByArc> own();
  Task<void> renew();
  Task<void> ask(NodeId node, Instant deadline, std::shared_ptr<Inbox<SizeByArc>> answers);

  Parts parts_;
  SizeByArc known_;
  std::uint32_t arc_count_ = 0;  // of which they are
  Instant measured_{};
  bool renewing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::kv
