// The keys that clients cannot use because a restore is replacing them.
//
// A restore takes many requests. It locks its keys in the cluster metadata before the first change
// and unlocks them after the last, so clients see the old keys or the restored ones and nothing in
// between. A lock does not expire: if the restore dies, the keys are incomplete until it is
// repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace ouro::cluster {

constexpr std::size_t restore_locks_per_bucket_max = 64;
/// Allows for the escaping of the name of a set.
constexpr std::size_t restore_prefix_bytes_max = 4096;
/// Buckets that one command may lock.
constexpr std::size_t restore_lock_buckets_max = 1000;

struct RestoreLock {
  std::uint64_t restore = 0;  ///< Identifies one run of a restore. Not 0.
  std::string prefix{};       ///< Of the stored keys. Empty: the bucket, with its leases and locks.
  bool converts = false;      ///< It belongs to a conversion. Set in a View only.

  bool operator==(const RestoreLock&) const = default;
};

/// The locks of one bucket.
using RestoreLocks = std::span<const RestoreLock>;

/// Null if the key is not locked.
const RestoreLock* lock_of_key(RestoreLocks locks, std::string_view key);
/// A lock on any key from `start` on and before `end`, or null. An empty `end` is no bound.
const RestoreLock* lock_in_range(RestoreLocks locks, std::string_view start, std::string_view end);

/// 16 hexadecimal digits.
std::string restore_name(std::uint64_t restore);

/// The detail of the error that a client gets. It does not disclose the prefix.
std::string restoring_text(std::string_view bucket, const RestoreLock& lock);

/// Says that the bucket is being converted, and how to end that.
std::string converting_text(std::string_view bucket);
/// The command that gives a bucket with keys the `property`, for error messages.
std::string convert_command(std::string_view bucket, std::string_view property = "conflict=strong");

}  // namespace ouro::cluster
