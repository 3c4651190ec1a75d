#include "kv/scan/backlog.hpp"

#include "base/coding.hpp"
#include "kv/hints/fallback_choice.hpp"
#include "kv/hints/hint.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/request.hpp"
#include "kv/scan/page_scan.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/wire_parts.hpp"
#include "runtime/message_kinds.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

constexpr std::uint64_t backlog_nodes_max = 65'536;

/// A hint on a replica of its key is not a vote, so the write has a quorum without it.
bool is_spare_hint(std::string_view row, const cluster::Replicas& replicas, NodeId holder) {
  return casts_no_vote(replicas, holder) && hint_owners(row) == owners_name(replicas);
}

/// Moves `rows` past the hints in arcs of which `target` is a replica. False if no other is left.
bool seek_foreign_arc(engine::Iterator& rows, NodeId target, const cluster::View& view,
                      unsigned family) {
  const std::uint32_t arc_count = view.ring().arc_count();
  while (rows.valid()) {
    const Result<HintKey> row = parse_hint_key(rows.key());
    if (!row) return true;
    const ring::Arc first = view.arc_of(row->token);
    ring::Arc arc = first;
    while (arc < arc_count && view.replicas(arc, family).contains(target)) ++arc;
    if (arc == first || arc == arc_count) return arc == first;
    std::string start = hint_prefix(target);
    put_big64(start, ring::first_token(arc, arc_count));
    rows.seek(start);
  }
  return false;
}

Status add_backlog_of(NodeId target, engine::Db& db, const cluster::View& view,
                      const BacklogQuery& query, NodeId self, Backlog& backlog) {
  std::string prefix = hint_prefix(target);
  if (query.token) put_big64(prefix, *query.token);
  const bool all = query.bucket.empty();
  std::size_t visited = 0;
  bool reported = false;  // from then on, only misplaced hints matter
  const auto rows = db.scan(hints_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid() && visited < 2 * backlog_bytes_max; rows->next()) {
    reported = reported || visited >= backlog_bytes_max;
    if (reported &&
        (all || !seek_foreign_arc(*rows, target, view, view.bucket(query.bucket).family())))
      break;
    visited += rows->key().size() + rows->value().size();
    const Result<HintKey> row = parse_hint_key(rows->key());
    if (row && row->form == HintForm::reference) {  // it never was a vote
      reported = reported || all;
      continue;
    }
    const Result<DataKey> key = parse_data_key(hint_data_key(rows->value()));
    if (!key) return key.error();
    if (!all && (key->bucket != query.bucket || key->generation != query.generation)) continue;
    const unsigned family = view.bucket(key->bucket).family();
    const cluster::Replicas replicas = view.replicas(view.arc_of(key->token), family);
    if (!all && is_spare_hint(rows->value(), replicas, self)) continue;
    if (replicas.contains(target))
      reported = true;
    else
      backlog.misplaced = true;
  }
  if (reported || rows->valid()) backlog.targets.push_back(target);
  // The hints that were not read may be for a node that has left.
  if (rows->valid() && view.node(target) == nullptr) backlog.misplaced = true;
  return rows->status();
}

}  // namespace

Result<Backlog> read_backlog(engine::Db& db, const cluster::View& view, const BacklogQuery& query,
                             NodeId self) {
  const Result<std::vector<NodeId>> targets = hint_targets(db);
  if (!targets) return targets.error();
  Backlog backlog;
  for (const NodeId target : *targets) {
    if (std::ranges::count(query.ignored, target) > 0) continue;
    const Status added = add_backlog_of(target, db, view, query, self, backlog);
    if (!added) return added.error();
  }
  return backlog;
}

void fields(auto& io, BacklogQuery& v) {
  io(at_most(v.bucket, bucket_size_max), v.generation, v.token,
     at_most(v.ignored, backlog_nodes_max));
}
void fields(auto& io, HintMark& v) { io(v.boot, v.arrivals); }
void fields(auto& io, Backlog& v) {
  io(at_most(v.targets, backlog_nodes_max), bit_flags(v.misplaced, v.lagging));
  if (io.trailing(v.mark.has_value())) io(v.mark);
}

constinit const Rpc<BacklogQuery, Backlog> BacklogQuery::rpc{
    wire_parts::extensible_codec<ScanKind::backlog>,
    wire_parts::extensible_codec<ScanKind::backlog_reply>};

}  // namespace ouro::kv
