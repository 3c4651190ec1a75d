// From a client's write to N replicas.
#pragma once

#include "kv/coordinator/catch_up.hpp"
#include "kv/coordinator/digest_lookup.hpp"
#include "kv/coordinator/pending_write.hpp"
#include "kv/coordinator/read_path.hpp"
#include "kv/coordinator/region_replicator.hpp"
#include "kv/coordinator/replicator.hpp"
#include "kv/coordinator/write_admission.hpp"
#include "kv/flow/arc_load.hpp"
#include "kv/hints/hint_service.hpp"
#include "kv/journey.hpp"
#include "kv/request.hpp"
#include "runtime/tracer.hpp"

#include <memory>
#include <vector>

namespace ouro::kv {

struct WriteResult {
  Outcome<Written> outcome;
  Duration replica{}, storage{};  ///< As in Journey.
};

/// The writes of one event loop. The first reachable primary coordinates a write: it makes it
/// durable, sends it to the other replicas at the same time, and responds when enough have it,
/// itself or not (rules R4, R5, R9). If the cluster changes meanwhile, the write continues under
/// the new epoch. A write without a context also replaces what its coordinator has missed: see
/// Lookup.
///
/// Every write passes the same stages: plan, admit, route, prepare, commit, replicate and complete.
/// Writes that reach a stage in the same turn of the loop pass it as a group, whether they belong
/// to one request or to many; nothing waits for a group to fill. Borrows what it is given.
class WritePipeline {
 public:
  /// Gets the results of a request's writes, in their order.
  using Done = std::move_only_function<void(std::vector<WriteResult>)>;

  WritePipeline(HintCollaborators with, Tracer& tracer, ArcLoad& load, ReadPath& reads);
  ~WritePipeline();

  /// At least one write, of different keys and with one deadline. `done` is called by then, and
  /// never inside this call. Writes of another home loop cost a hop for each stage: see
  /// WriteDispatcher.
  void start(std::vector<writing::WritePtr> writes, Done done);
  /// Whether writes are in progress whose keys were locked or closed after they were planned.
  bool has_fenced_writes() const;

 private:
  using WritePtr = writing::WritePtr;
  struct Request;
  struct Commit;

  void watch(Request& request);
  void on_timer(Request& request);
  void on_alarm(const WritePtr& write, Instant now);
  void schedule_flush();
  void flush();

  void plan(const WritePtr& write, bool first);
  bool is_delayed(const writing::PendingWrite& write) const;
  bool awaits_mark(const WritePtr& write, bool has_quorum);
  Task<void> plan_at(WritePtr write, Epoch epoch, Failure otherwise);
  Outcome<NodeList> candidates(const writing::PendingWrite& write);

  bool route(const WritePtr& write);
  void reroute(const WritePtr& write, const Failure& failure, bool delivered = true);
  void stand_in_or_fail(const WritePtr& write, const Failure& failure);
  void fail(const WritePtr& write, const Failure& failure);
  void forward(writing::Group group, const Nursery::Ticket& work);
  void on_forwarded(writing::GroupCall& call, const Result<Message>& reply);

  bool looks_first(const writing::PendingWrite& write) const;
  void on_verdict(const WritePtr& write, writing::DigestLookup::Verdict verdict);
  Task<void> prepare(WritePtr write, Lookup lookup, FirstFetch first);
  void queue_commit(WritePtr write);
  void commit_in_turn(writing::Group group, const Nursery::Ticket& work);
  void commit(writing::Group group, const Nursery::Ticket& work);
  void on_progress(Commit& commit, std::vector<WriteProgress> reports);

  void replicate(const WritePtr& write, Instant now);
  void on_answer(const WritePtr& write, const writing::Answer& answer);
  void complete(const WritePtr& write);
  void repeat(const WritePtr& write);
  Task<void> converge(WritePtr write, Written written);
  Task<void> renew(WritePtr write);

  HintCollaborators with_;
  Tracer& tracer_;
  ArcLoad& load_;
  ReadPath& reads_;
  std::vector<WritePtr> local_;  // routed to this node, not prepared yet
  writing::Grouper forwards_;    // by coordinator
  writing::Grouper commits_;     // by home loop
  writing::WriteAdmission admission_;
  writing::DigestLookup lookups_;
  writing::Replicator replicator_;
  writing::RegionReplicator regions_;
  std::unique_ptr<Timer> flush_timer_;
  bool flush_scheduled_ = false;
  std::vector<std::unique_ptr<Request>> requests_;  // in progress, in no order
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);  // for posted work
};

}  // namespace ouro::kv
