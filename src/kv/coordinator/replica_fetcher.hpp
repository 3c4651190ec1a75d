// Sends fetches to other replicas, several in one message where possible.
#pragma once

#include "base/work_class.hpp"
#include "kv/replica/part.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/inbox.hpp"
#include "runtime/tracer.hpp"

#include <map>
#include <memory>
#include <variant>
#include <vector>

namespace ouro::kv {

/// A replica's response to a fetch.
struct FetchResult {
  NodeId node{};
  bool digest_only = false;
  Result<FetchAnswer> fetched = FetchAnswer{};
  Duration time{};      ///< From the request to the response.
  std::size_t tag = 0;  ///< That of the fetch.
};

/// A replica's response to a read repair.
struct RepairResult {
  NodeId node{};
  Status status;
};

using ReadInbox = Inbox<std::variant<FetchResult, RepairResult>>;

/// Fetches for one peer that start in the same turn of the loop share a message. Nothing waits for
/// a bundle to fill. The peer responds at once with what it has in memory, so a disk read delays no
/// other fetch; the rest are sent again singly. For use on one loop.
class ReplicaFetcher {
 public:
  struct Fetch {
    FetchOrder order;
    Instant deadline;
    std::shared_ptr<ReadInbox> inbox;  ///< Receives exactly one FetchResult.
    Instant began;
    std::size_t tag = 0;  ///< Tells apart fetches that share an inbox.
    WorkClass work_class = current_work_class;
  };
  /// Only reads count in the latency of GETs.
  enum class Purpose : std::uint8_t { read, lookup };

  /// The bounds of a bundle: fetches, and bytes of their responses.
  static constexpr std::size_t bundle_fetches_max = 64, bundle_bytes_max = 256 << 10;

  explicit ReplicaFetcher(Collaborators with, Purpose purpose = Purpose::read)
      : with_(with), purpose_(purpose), flush_timer_(with.loop.clock().make_timer()) {}

  /// `span` ends when the response arrives. A traced fetch is never bundled.
  void start(NodeId node, Fetch&& fetch, OpenSpan span);

 private:
  struct Call;
  struct Bundle {
    std::vector<Fetch> fetches;
    WorkClass work_class = WorkClass::none;
  };
  void flush();
  void send(NodeId node, Bundle bundle, OpenSpan span, const Nursery::Ticket& work);
  void send_singly(NodeId node, Fetch fetch, OpenSpan span, const Nursery::Ticket& work);
  void on_reply(Call& call, const Result<Message>& reply);

  Collaborators with_;
  Purpose purpose_;
  std::map<NodeId, Bundle> queued_;  // one entry for each member at most
  std::unique_ptr<Timer> flush_timer_;
  bool flush_scheduled_ = false;
};

}  // namespace ouro::kv
