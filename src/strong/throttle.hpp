// Which requests a host may hold back, and how it says that it sheds writes.
#pragma once

#include "base/shared_bytes.hpp"

#include <string_view>

namespace ouro::strong {

/// The detail of an `overloaded` failure for the sake of a replica that is catching up. The
/// receiving node does not repeat such a write, which would undo the throttle. Leaders of all
/// releases send this text and no other mark, so it must not change.
constexpr std::string_view throttled_detail =
    "writes are slowed down until a replica has caught up";
/// The same for a write that has waited for most of its timeout already.
constexpr std::string_view backlog_detail =
    "the shard's replicas cannot receive writes this fast; nothing was written. Send fewer at "
    "once, or check the bandwidth between nodes and their disks";

/// Whether an encoded request to a leader is a transaction that writes. It is decoded for that.
bool is_write_request(const SharedBytes& bytes);
/// Whether it acts on a lease or a lock. Only its kind is decoded.
bool is_lease_request(const SharedBytes& bytes);

}  // namespace ouro::strong
