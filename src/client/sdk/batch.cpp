#include "client/sdk/batch.hpp"

#include "client/sdk/json_codec.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::sdk {
namespace {

constexpr std::size_t chunk_operations_max = 1000;
constexpr std::size_t chunk_bytes_max = 4 << 20;

/// An operation that has no final outcome yet.
struct PendingOperation {
  Outcome<OperationResult>* outcome = nullptr;
  std::string json{};      ///< With the caller's idempotency key, but not with a session's.
  bool needs_key = false;  ///< A write for which the caller supplied none.
  std::optional<WriteAttempts> write{};       ///< Absent for a get, and until it has a key.
  std::optional<std::uint64_t> generation{};  ///< As in Request.

  /// Records the failure of an attempt, which never hides an earlier indeterminate one.
  void fail(Failure failure) {
    if (write) write->fail(failure.outcome_unknown());
    const bool indeterminate = write && write->indeterminate();
    failure.kind = indeterminate ? Failure::Kind::outcome_unknown : Failure::Kind::not_applied;
    failure.idempotency_key = indeterminate ? write->key() : std::string();
    *outcome = std::move(failure);
  }

  void append_to(std::string& body) const {
    body += json;
    if (needs_key && write)
      body.insert(body.size() - 1, R"(,"idempotency_key":")" + write->key() + '"');
  }
};

/// Operations on distinct keys, so that retrying some of them reorders nothing.
struct BatchChunk {
  std::vector<PendingOperation> pending{};
  std::set<std::string_view> keys{};
  std::size_t bytes = 0;

  bool has_room(std::string_view key, std::size_t size) const {
    return pending.empty() || (pending.size() < chunk_operations_max &&
                               bytes + size <= chunk_bytes_max && !keys.contains(key));
  }
};

struct ChunkResponse {
  client::Endpoint node;
  std::vector<BatchItemResult> items;
  std::uint64_t generation = 0;
};

using PendingOperations = std::vector<PendingOperation*>;

Outcome<ChunkResponse> send_chunk(Transport& transport, const PendingOperations& pending,
                                  bool reconnect) {
  Request request{.method = "POST",
                  .target = "/v1/batch",
                  .headers = {{"Content-Type", "application/json"}},
                  .body = "{\"ops\":[",
                  .writes = true,
                  .hold = transport.attempt_timeout(),  // for the node's batch queue
                  .reconnect = reconnect,
                  .sends_timeout = false};
  for (const PendingOperation* const each : pending) {
    each->append_to(request.body);
    request.body += ',';
    if (each->generation) request.generation = each->generation;
    request.is_retry = request.is_retry || (each->write && each->write->is_retry());
  }
  request.body.back() = ']';
  request.body += '}';
  const Outcome<Response> response = transport.send(std::move(request));
  if (!response) return response.error();
  if (response->after_indeterminate)
    for (PendingOperation* const each : pending)
      if (each->write) each->write->fail(true);
  Outcome<std::vector<BatchItemResult>> items = decode_batch_results(response->body);
  if (items && items->size() == pending.size())
    return ChunkResponse{response->node, *std::move(items), response->generation};
  return Failure{Failure::Kind::outcome_unknown, "bad_response",
                 "the response does not have one result per operation"};
}

/// Gives every operation its outcome. Returns the failure if a request failed as a whole.
std::optional<Failure> run_rounds(Transport& transport, PendingOperations pending) {
  const TimePoint deadline = std::chrono::steady_clock::now() + transport.timeout();
  bool reconnect = false;
  for (unsigned round = 1; !pending.empty(); ++round) {
    Outcome<ChunkResponse> response =
        send_chunk(transport, pending, std::exchange(reconnect, false));
    if (!response) {
      for (PendingOperation* const each : pending) each->fail(response.error());
      return response.error();
    }
    PendingOperations again;
    for (std::size_t i = 0; i < pending.size(); ++i) {
      BatchItemResult& item = response->items[i];
      if (!item.error) {
        *pending[i]->outcome = std::move(item.result);
        continue;
      }
      FailedAttempt failed = classify(*item.error);
      // A node that is cut off responds with 200, and fails the operations one by one.
      if (suggests_cut_off(failed.failure) && !std::exchange(reconnect, true))
        transport.report_failure(response->node, failed.failure);
      PendingOperation& each = *pending[i];
      each.generation = response->generation;
      each.fail(failed.failure);
      const bool renewed = each.write && fail_or_renew(*each.write, failed);
      if (renewed || failed.retry == FailedAttempt::Retry::later) again.push_back(&each);
    }
    pending = std::move(again);
    if (!pending.empty() && !back_off(round, deadline)) break;
  }
  return std::nullopt;
}

/// Each key sees at most one operation, so all can be in one session. A strong bucket needs
/// distinct idempotency keys, so their births differ.
std::optional<Failure> run_chunk(Transport& transport, std::vector<PendingOperation> operations) {
  Session session = transport.sessions().acquire();
  PendingOperations pending;
  pending.reserve(operations.size());
  for (PendingOperation& each : operations) {
    pending.push_back(&each);
    if (!each.needs_key) continue;
    ++session.birth;
    each.write.emplace(session);
  }
  std::optional<Failure> failure = run_rounds(transport, std::move(pending));
  const auto is_unknown = [](const PendingOperation& each) {
    return each.needs_key && each.write && each.write->indeterminate();
  };
  if (std::ranges::none_of(operations, is_unknown)) transport.sessions().release(session);
  return failure;
}

}  // namespace

std::vector<Outcome<OperationResult>> run_batch(Transport& transport, const std::string& bucket,
                                                const std::vector<Operation>& operations) {
  std::vector<Outcome<OperationResult>> outcomes(operations.size());
  const std::uint64_t generation = transport.generation();
  BatchChunk chunk;
  std::optional<Failure> stopped;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const Operation& operation = operations[i];
    const std::string& own_key = operation.options.idempotency_key;
    PendingOperation next{
        &outcomes[i], {}, own_key.empty() && operation.kind != Operation::Kind::get};
    if (!own_key.empty()) next.write.emplace(own_key);
    if (is_cluster_bound(operation.options)) next.generation = generation;
    Outcome<std::string> json = encode_batch_operation(bucket, operation);
    if (json && !chunk.has_room(operation.key, json->size()))
      stopped = run_chunk(transport, std::exchange(chunk, {}).pending);
    if (!json) {
      next.fail(json.error());
    } else if (stopped) {
      next.fail({Failure::Kind::not_applied, stopped->code,
                 "not sent, because an earlier request failed: " + stopped->message});
    } else {
      chunk.keys.insert(operation.key);
      chunk.bytes += json->size();
      next.json = *std::move(json);
      chunk.pending.push_back(std::move(next));
    }
  }
  run_chunk(transport, std::move(chunk.pending));
  return outcomes;
}

}  // namespace ouro::sdk
