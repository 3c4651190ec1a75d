// A step of a conversion, and what the cluster reports after it.
#pragma once

#include "backup/format/manifest.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

/// See POST /v1/backup/conversions/{bucket}.
struct ConversionRequest {
  std::string bucket{};
  std::uint64_t lock = 0;
  std::string step{};
  std::string changes{};  ///< A JSON object of properties. Empty: those of the running conversion.
  std::size_t part = 0;
  std::string cursor{};
};

struct NodeDisk {
  std::string node{};
  std::uint64_t free = 0;  ///< Bytes.
  double share = 0;        ///< Of the converted bucket's keys that the node stores, from 0 to 1.
};

struct ConversionState {
  /// Only `bucket` is set in the phase `none`, and `staging` is set from `locked` on.
  enum class Phase : std::uint8_t { none, planned, locked, replaced };
  Phase phase = Phase::none;
  BucketInfo bucket{}, staging{};    ///< Without properties and indexes.
  std::string original{}, target{};  ///< JSON objects of properties.
  std::string indexes{};             ///< As in BucketInfo.
  std::vector<std::string> rejected_options{};
  std::vector<std::string> unreachable{};  ///< Holders of the bucket; after `plan`.
  std::vector<NodeDisk> disks{};           ///< After `plan`.
  std::uint64_t leases = 0;                ///< After `plan` and `drain`.
  std::vector<std::string> lease_examples{};
  std::size_t parts = 0;  ///< Of `remember`; after `drain`.
  std::string cursor{};   ///< Of `remember`. Empty: the part is finished.
};

}  // namespace ouro::backup
