// How the cluster comes to forget the names of buckets that were dropped long ago.
//
// A dropped bucket's generation keeps its past out of sight, so the metadata log has to know its
// name: until no member has a key of it any more, and nobody uses the name again. Where many have
// gathered the cluster's leader asks all members, in two steps (cluster/apply/apply_names.cpp).
#pragma once

#include "kv/maintenance/boot_closer.hpp"
#include "kv/repair/old_names.hpp"
#include "runtime/worker.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

namespace ouro::kv {

/// For use on one data loop of a node. Does something only where the leader is. Borrows its parts.
class NameCloser final : public Worker {
 public:
  struct Limits {
    Duration interval = std::chrono::seconds(10);
    std::size_t kept = 1000;    ///< So many names are no burden.
    std::size_t at_once = 500;  ///< Of a name at most 256 bytes each.
  };
  /// `parts.limits` are not looked at.
  NameCloser(BootCloser::Parts parts, Limits limits);

 private:
  using Names = std::vector<std::string>;

  Task<WorkerStep> step() override;
  Task<Status> close_names();
  Task<Status> forget();
  Task<Result<Names>> unused(Names names);
  Task<Result<OldNames>> ask(NodeId node, const OldNamesOrder& order);
  Task<Status> propose(cluster::CommandBody body);

  BootCloser::Parts parts_;
  const Limits limits_;
};

/// Of the oldest dropped buckets, ascending; nothing while there are no more than `kept`.
std::vector<std::string> oldest_names(const cluster::State& state, std::size_t kept,
                                      std::size_t at_once);

}  // namespace ouro::kv
