#include "kv/archive/archive_lookup.hpp"

#include "kv/model/archive_row.hpp"
#include "kv/model/corrections.hpp"
#include "kv/model/failure.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/message_kinds.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

ArchiveReply matches_in(const RequestArchive& archive, const ArchiveQuery& query) {
  ArchiveReply reply;
  for (const std::uint64_t id : query.ids)
    if (const std::optional<ArchivedRequest> record = archive.find(id))
      reply.matches.push_back({id, *record});
  return reply;
}

struct Consultation {
  std::span<UnmergedKey> keys{};
  Instant deadline{};
  std::vector<ArchiveQuery> queries{};
  std::vector<NodeId> silent{};
};

Task<void> consult_archive(Collaborators with, NodeId node, Consultation& all) {
  std::map<std::uint64_t, ArchivedRequest> records;
  for (const ArchiveQuery& query : all.queries) {
    const Result<ArchiveReply> reply = co_await query_archive(with, node, query, all.deadline);
    if (!reply) {
      all.silent.push_back(node);
      co_return;
    }
    for (const ArchiveMatch& match : reply->matches) records.emplace(match.id, match.record);
  }
  if (records.empty()) co_return;
  for (UnmergedKey& key : all.keys) {
    const ArchiveLookup archive = [&records, &key](std::uint64_t request) {
      const auto found = records.find(archive_id(key.data_key, request));
      return found != records.end() ? std::optional(found->second) : std::nullopt;
    };
    if (apply_archive(key.live, archive, with.time())) key.changed = true;
  }
}

}  // namespace

Task<std::vector<NodeId>> consult_archives(Collaborators with, std::vector<NodeId> nodes,
                                           std::span<UnmergedKey> keys, Instant deadline) {
  Consultation all{keys, deadline};
  for (const UnmergedKey& key : keys) {
    for (const std::uint64_t request : requests_to_look_up(key.live)) {
      if (all.queries.empty() || all.queries.back().ids.size() == ArchiveQuery::ids_max)
        all.queries.emplace_back();
      all.queries.back().ids.push_back(archive_id(key.data_key, request));
    }
  }
  if (all.queries.empty() || nodes.empty()) co_return std::vector<NodeId>();
  std::vector<Task<void>> lookups;
  lookups.reserve(nodes.size());
  for (const NodeId node : nodes) lookups.push_back(consult_archive(with, node, all));
  co_await when_all(with.loop.clock(), std::move(lookups));
  co_return std::move(all.silent);
}

Failure archives_unavailable(std::size_t silent, std::size_t replicas) {
  Failure failure = quorum_not_met(replicas - silent, replicas, false);
  failure.detail = "a replica did not respond to a lookup of idempotency keys: try again";
  return failure;
}

Instant archive_failover_at(Instant now, Instant deadline) {
  return now + std::min<Duration>(std::chrono::seconds(1), (deadline - now) / 2);
}

Task<Result<ArchiveReply>> query_archive(Collaborators with, NodeId node, ArchiveQuery query,
                                         Instant deadline) {
  if (node == with.self) co_return matches_in(with.reader.archive(), query);
  co_return co_await call(with.loop.peers(), node, PeerLane::foreground, query, deadline);
}

}  // namespace ouro::kv
