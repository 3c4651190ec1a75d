// How the cluster comes to forget the names of buckets that were dropped long ago.
//
// A dropped bucket's generation keeps its past out of sight, so the metadata log has to know its
// name: until no member has a key of it any more, and nobody uses the name again. Where many have
// gathered the cluster's leader asks all members, in two steps (cluster/apply/apply_names.cpp).
#pragma once

#include "kv/maintenance/boot_closer.hpp"
#include "kv/repair/old_names.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

/// For use on one data loop of a node. Does something only where the leader is. Borrows its parts.
class NameCloser {
 public:
  struct Limits {
    Duration interval = std::chrono::seconds(10);
    std::size_t kept = 1000;    ///< So many names are no burden.
    std::size_t at_once = 500;  ///< Of a name at most 256 bytes each.
  };
  /// `parts.limits` are not looked at.
  NameCloser(BootCloser::Parts parts, Limits limits);

  void start();
  Task<void> close();

 private:
  using Names = std::vector<std::string>;

  Task<void> run();
  Task<void> look();
  Task<void> forget();
  Task<std::optional<Names>> unused(Names names);
  Task<Result<OldNames>> ask(NodeId node, Message request);
  Task<bool> propose(cluster::CommandBody body);
  bool all_are_there(const cluster::State& state) const;

  BootCloser::Parts parts_;
  const Limits limits_;
  std::unique_ptr<Timer> timer_;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

/// Of the oldest dropped buckets, ascending; nothing while there are no more than `kept`.
std::vector<std::string> oldest_names(const cluster::State& state, std::size_t kept,
                                      std::size_t at_once);

}  // namespace ouro::kv
