// The fence that the newest view of the cluster makes.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/replica/fence.hpp"

#include <atomic>
#include <cstdint>

namespace ouro::kv {

/// Borrows the metadata. For all loops.
class ViewFence final : public Fence {
 public:
  ViewFence(const cluster::Metadata& metadata, NodeId self, bool registered)
      : metadata_(metadata), self_(self), registered_(registered), mints_(registered) {}

  /// This run is registered: from now on it may mint dots.
  void open() {
    registered_.store(true);
    mints_.store(true);
  }
  /// This run may mint dots above `counter_base` without being registered. Has no effect if it may
  /// mint already. For the thread that calls open().
  void open_unregistered(std::uint64_t counter_base) {
    if (mints_.load()) return;
    counter_base_.store(counter_base);
    mints_.store(true);
  }

  Epoch changed_at(ArcId arc) const override {
    const auto view = metadata_.view();
    return view->changed_at(in_view(*view, arc));
  }
  bool may_mint() const override { return mints_.load(); }
  bool is_registered() const override { return registered_.load(); }
  std::uint64_t counter_base() const override { return counter_base_.load(); }
  bool writable(ArcId arc) const override {
    const auto view = metadata_.view();
    // Of a ring that is no more, or not known yet, nothing is given up.
    if (arc.arc_count() != view->ring().arc_count()) return true;
    return view->replicas(arc.arc, arc.n).contains(self_);
  }

 private:
  /// The arc of the view's ring that has the first token of this one.
  static ring::Arc in_view(const cluster::View& view, ArcId arc) {
    return view.arc_of(ring::first_token(arc.arc, arc.arc_count()));
  }

  const cluster::Metadata& metadata_;
  NodeId self_;
  std::atomic<bool> registered_;
  std::atomic<bool> mints_;
  std::atomic<std::uint64_t> counter_base_ = 0;
};

}  // namespace ouro::kv
