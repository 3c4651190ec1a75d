// The JSON documents of strong buckets. Pure.
#pragma once

#include "kv/request.hpp"
#include "strong/admin.hpp"
#include "strong/request.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// A stored value as the responses of all buckets take it. `now` dates its expiry.
kv::FoundValue found_value(strong::Value value, WallTime now);

/// {"succeeded","compared","results"}
std::string txn_result_json(const strong::TxnResult& result);

/// {"lease","ttl"}; if `detailed`, also "remaining_ms" and "locks".
std::string lease_json(const strong::Lease& lease, bool detailed);
/// {"lease","token","position"?}
std::string lock_grant_json(const strong::LockGrant& grant);
/// {"lease","token","waiters"}
std::string held_lock_json(const strong::HeldLock& lock);
/// {"locks":[{"name","lease","token","waiters","user"?}],"more"}
std::string held_locks_json(const strong::HeldLocks& held);

/// A page in the format of every bucket. `now` dates the expiries.
std::string strong_listing_json(const strong::Listing& listing, const strong::List& list,
                                WallTime now);
/// One item per line, after the line {"since"} on the first page of a watched bucket's snapshot.
std::string strong_listing_lines(const strong::Listing& listing, const strong::List& list,
                                 WallTime now);

std::string shards_json(const std::vector<strong::ShardStatus>& shards, const cluster::View& view,
                        std::string_view bucket);
/// {"recovered"}
std::string recovered_json(const std::vector<unsigned>& shards);

}  // namespace ouro::api
