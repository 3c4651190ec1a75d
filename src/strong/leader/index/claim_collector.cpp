#include "strong/leader/index/claim_collector.hpp"

#include "strong/leader/index/claim_search.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/index_rows.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// Between passes, so that a busy shard collects in batches.
constexpr Duration claim_collection_interval = std::chrono::seconds(2);

}  // namespace

void ClaimCollector::tick() {
  bool& due = term_.journal.alarms().notes;
  // A shard that has never had an index has no notes.
  if (!due || term_.indexes.epoch() == 0 || term_.host.now() < resume_at_) return;
  due = false;
  resume_at_ = Instant::max();
  term_.journal.after_apply([this] { read_from(row_key(RowKind::note)); });
}

void ClaimCollector::read_from(std::string start) {
  engine::Range range{std::move(start), rows_of(RowKind::note).end};
  term_.effects.offload(
      [left = std::move(range)](const Rows& rows) { return read_row_keys(rows, left); },
      [this](Result<RowKeys> notes) {
        if (!notes || notes->keys.empty()) return end_pass(notes.has_value());
        collect(*std::move(notes));
      });
}

void ClaimCollector::collect(RowKeys notes) {
  std::vector<std::string> noted;
  noted.reserve(notes.keys.size());
  for (const std::string& note : notes.keys) noted.push_back(claim_of_note(note));
  auto expanded =
      [this, read = std::move(notes)](const Outcome<std::vector<std::string>>& claims) mutable {
        if (!claims) return end_pass(false);
        delete_stale(std::move(read), *claims);
      };
  expand_wildcards(term_, std::move(noted), std::move(expanded));
}

void ClaimCollector::delete_stale(RowKeys notes, const std::vector<std::string>& claims) {
  std::vector<ClaimTask> tasks;
  tasks.reserve(claims.size());
  for (const std::string& claim : claims) tasks.push_back({claim});
  claims_.run(
      std::move(tasks), [this, done = std::move(notes)](const Outcome<Duplicates>& outcome) {
        if (!outcome) return end_pass(false);
        RowChanges changes;
        for (const std::string& note : done.keys) changes.push_back(delete_row(note));
        term_.journal.write(std::move(changes));
        if (!done.more) return end_pass(true);
        term_.effects.pace(done.bytes, [this, next = done.keys.back() + '\0'] { read_from(next); });
      });
}

void ClaimCollector::end_pass(bool complete) {
  if (!complete) term_.journal.alarms().notes = true;
  resume_at_ = term_.host.now() + claim_collection_interval;
}

}  // namespace ouro::strong
