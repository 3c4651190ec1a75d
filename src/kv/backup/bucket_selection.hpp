// The buckets of a range read, resolved in one view. Pure code.
#pragma once

#include "cluster/state/view.hpp"
#include "runtime/backup_records.hpp"

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// Immutable. Borrows the requested buckets, whose names must ascend strictly.
class BucketSelection {
 public:
  struct Bucket {
    std::size_t index = 0;  ///< Among the requested buckets.
    std::string_view name;
    const cluster::BucketProperties* properties = nullptr;
  };

  BucketSelection(std::shared_ptr<const cluster::View> view,
                  std::span<const BucketGeneration> requested);

  const cluster::View& view() const { return *view_; }
  /// Whether a requested generation is newer than the view.
  bool is_behind() const { return behind_; }
  /// The indexes of the buckets that were dropped or truncated.
  const std::vector<std::size_t>& dropped() const { return dropped_; }
  /// The buckets that still have the requested generation.
  const std::vector<Bucket>& current() const { return current_; }
  /// Of the current buckets, ascending.
  const std::vector<unsigned>& families() const { return families_; }
  /// One current bucket for each combination of replicas and quorum settings.
  const std::vector<Bucket>& quorum_classes() const { return quorum_classes_; }

  /// The current bucket that a data key belongs to, or null.
  const Bucket* find(std::string_view data_key) const;

 private:
  std::shared_ptr<const cluster::View> view_;
  bool behind_ = false;
  std::vector<std::size_t> dropped_;
  std::vector<Bucket> current_;
  std::vector<unsigned> families_;
  std::vector<Bucket> quorum_classes_;
};

}  // namespace ouro::kv
