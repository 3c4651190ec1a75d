// The replicated store on one event loop: what clients and other nodes ask of it.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/coordinator/read_path.hpp"
#include "kv/coordinator/together.hpp"
#include "kv/coordinator/write_pipeline.hpp"
#include "kv/flow/arc_load.hpp"
#include "kv/flow/turns.hpp"
#include "kv/hints/hint_collaborators.hpp"
#include "runtime/peers.hpp"
#include "runtime/tracer.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ouro::kv {

class Store final : public Coordinator, public Together {
 public:
  Store(HintCollaborators with, Tracer& tracer)
      : with_(with),
        tracer_(tracer),
        reads_(with, tracer),
        together_(with.loop.clock(), together_max, waiting_max),
        load_(with.loop.clock().now()),
        writes_(with, tracer, load_) {}

  Task<Outcome<Found>> get(Get request, Journey* journey) override;
  Task<Outcome<Written>> put(Put request, Journey* journey) override;
  Task<Outcome<Written>> remove(Remove request, Journey* journey) override;
  Task<ManyWritten> write_together(std::vector<Write> writes, Instant deadline,
                                   TraceContext trace) override;
  Task<Outcome<Written>> put_record(Put request) override;

  /// Forwarded writes, frames and fetches of peers, singly or in bundles.
  static bool is_request(std::uint16_t kind);
  Task<Message> answer(Message request, Instant deadline);

  /// What this node's replicas do for clients of any node. Its owner turns it every second.
  ArcLoad& load() { return load_; }
  /// The highest epoch for lack of which a request of a peer was rejected. On any thread.
  Epoch missed_epoch() const { return missed_epoch_.load(std::memory_order_relaxed); }

 private:
  static constexpr std::size_t together_max = std::size_t{64} << 20;  // bytes
  static constexpr std::size_t waiting_max = 1024;                    // batches

  struct Followed;
  Followed follow(Operation operation, const KeyName& name, Journey* journey);
  template <class Answer>
  Task<Outcome<Answer>> counted(Followed request, Task<Outcome<Answer>> task);
  void count_read(const KeyName& name);
  void count_end(Operation operation, KeyName name, Duration time,
                 const std::optional<Failure>& failure);
  template <class Answer>
  static std::optional<Failure> failure_of(const Outcome<Answer>& outcome) {
    return outcome ? std::nullopt : std::optional<Failure>(outcome.error());
  }
  static WriteOrder order_of(Put request);
  static WriteOrder order_of(Remove request);
  Task<Message> answer_write_path(Message request, Instant deadline);
  Task<std::vector<Message>> answer_writes(std::vector<Message> requests, bool bundled,
                                           Instant deadline);
  Task<std::vector<Message>> answer_frames(std::vector<Message> requests, Instant deadline);
  Task<Message> answer_fetch(Message request, Instant deadline);
  Task<Message> answer_kept(FetchOrder order, Instant deadline);
  Task<Result<ArcId>> admit(Epoch epoch, std::string_view data_key, unsigned n, Instant deadline);

  HintCollaborators with_;
  Tracer& tracer_;
  Journey nobodys_;  // of requests about whose time nobody asks
  ReadPath reads_;
  Turns together_;  // of writes that go together, by their bytes
  ArcLoad load_;
  WritePipeline writes_;
  std::atomic<Epoch> missed_epoch_ = 0;
};

}  // namespace ouro::kv
