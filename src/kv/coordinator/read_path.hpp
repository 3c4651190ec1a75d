// From a client's read to an answer that R replicas agree on.
#pragma once

#include "kv/flow/arc_load.hpp"
#include "kv/hints/hint_collaborators.hpp"
#include "kv/journey.hpp"
#include "kv/model/placed.hpp"
#include "kv/request.hpp"
#include "runtime/message.hpp"
#include "runtime/tracer.hpp"

#include <memory>
#include <optional>

namespace ouro::kv {

class ReplicaFetcher;

/// The reads of one event loop. Data from one replica, digests from the rest of R; where they
/// differ the objects are fetched and merged, the client gets the merged answer, and replicas that
/// were behind are repaired (docs/internals/replication.md).
class ReadPath {
 public:
  ReadPath(HintCollaborators with, Tracer& tracer);
  ~ReadPath();

  /// `journey` is good until the answer is there.
  Task<Outcome<Found>> get(Get request, Journey& journey);

  /// The response to another node's request, if that is a fetch that can be served without waiting,
  /// or a bundle of fetches. Counts the reads in `load`.
  std::optional<Message> answer_from_memory(const Message& request, ArcLoad& load) const;

 private:
  std::optional<LocalObject> at_hand(const Placed& placed, WallTime as_of, Journey& journey) const;
  Found found_here(const Placed& placed, const LocalObject& local, WallTime as_of) const;
  std::optional<Message> cached_reply(const Message& fetch, ArcLoad& load) const;
  Message cached_replies(const Message& fetches, ArcLoad& load) const;

  HintCollaborators with_;
  Tracer& tracer_;
  std::unique_ptr<ReplicaFetcher> fetcher_;
};

}  // namespace ouro::kv
