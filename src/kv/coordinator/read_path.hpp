// From a client's read to an answer that R replicas agree on.
#pragma once

#include "kv/hints/hint_collaborators.hpp"
#include "kv/journey.hpp"
#include "kv/model/placed.hpp"
#include "kv/request.hpp"
#include "runtime/tracer.hpp"

#include <optional>

namespace ouro::kv {

/// The reads of one event loop. Data from one replica, digests from the rest of R; where they
/// differ the objects are fetched and merged, the client gets the merged answer, and replicas that
/// were behind are repaired (docs/internals/replication.md).
class ReadPath {
 public:
  ReadPath(HintCollaborators with, Tracer& tracer) : with_(with), tracer_(tracer) {}

  /// `journey` is good until the answer is there.
  Task<Outcome<Found>> get(Get request, Journey& journey);

 private:
  std::optional<LocalObject> at_hand(const Placed& placed, WallTime as_of, Journey& journey) const;
  Found found_here(const Placed& placed, const LocalObject& local, WallTime as_of) const;

  HintCollaborators with_;
  Tracer& tracer_;
};

}  // namespace ouro::kv
