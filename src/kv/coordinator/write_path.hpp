// From a client's write to N replicas.
#pragma once

#include "kv/coordinator/together.hpp"
#include "kv/coordinator/write_terms.hpp"
#include "kv/hints/hint_collaborators.hpp"
#include "kv/journey.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/write_quorum.hpp"
#include "kv/request.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/tracer.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

namespace ouro::kv {

namespace writing {
struct Answer;
struct Group;
struct Spreading;
class Tally;
}  // namespace writing

/// The writes of one event loop. The first reachable primary coordinates: it makes the write
/// durable, sends it to the other replicas at the same time, and answers when enough have it on
/// their disks, itself or not (rules R4, R5, R9).
/// Where the cluster changes meanwhile the write is carried on under the new epoch.
class WritePath {
 public:
  WritePath(HintCollaborators with, Tracer& tracer) : with_(with), tracer_(tracer) {}

  /// A client's write that arrived at this node: carried out here or by a better placed node.
  /// `journey` is good until the answer is there.
  Task<Outcome<Written>> write(WriteOrder order, Instant deadline, Journey& journey);

  /// A write that another node sent here to be coordinated.
  Task<Outcome<Written>> coordinate_for(WriteOrder order, Instant deadline, Journey& journey);

  // Writes that go together (write_many.cpp): see kv/coordinator/together.hpp.
  Task<ManyWritten> write_all(std::vector<WriteOrder> orders, Instant deadline, TraceContext trace);
  Task<ManyWritten> coordinate_all_for(std::vector<WriteOrder> orders, Instant deadline,
                                       TraceContext trace);

 private:
  Task<Outcome<Written>> write_once(WriteOrder order, Instant deadline, Journey& journey);
  Outcome<std::vector<NodeId>> coordinators(const Placed& placed, const WriteDemands& demands);
  Task<Outcome<Written>> coordinate(WriteOrder order, Placed placed, WriteDemands demands,
                                    Instant deadline, Journey& journey);
  bool looks_first(const WriteOrder& order, const Placed& placed) const;
  Task<Outcome<Written>> forward(NodeId to, WriteOrder order, Instant deadline, bool* delivered,
                                 Journey& journey);
  Task<Outcome<Written>> spread(writing::Spreading job);
  Task<Outcome<Written>> spread_anew(writing::Spreading job);
  Task<Outcome<Written>> spread_once(const writing::Spreading& job, bool* stale);
  Task<Status> renew(writing::Spreading& job);
  Outcome<Written> outcome_of(const writing::Spreading& job, const writing::Tally& tally) const;
  Written written(const writing::Spreading& job, const WriteQuorum& quorum) const;

  // write_many.cpp
  struct Planned;
  struct Part;
  class Sorter;
  std::optional<Planned> plan(WriteOrder& order) const;
  Task<ManyWritten> carry_out(std::vector<Part> parts, std::size_t count, Instant deadline,
                              TraceContext trace);
  Task<ManyWritten> forward_all(NodeId to, std::vector<Planned> writes, Instant deadline,
                                TraceContext trace);
  Task<ManyWritten> coordinate_all(std::vector<Planned> writes, Instant deadline,
                                   TraceContext trace);
  Task<ManyWritten> spread_all(std::shared_ptr<writing::Group> group);

  HintCollaborators with_;
  Tracer& tracer_;
};

}  // namespace ouro::kv
