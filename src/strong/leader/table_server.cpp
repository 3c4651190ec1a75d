#include "strong/leader/table_server.hpp"

#include "cluster/state/tables.hpp"
#include "dynamodb/keys.hpp"
#include "strong/leader/item_sweep.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration purge_retry_pause = std::chrono::milliseconds(200);
constexpr Duration purge_barrier_timeout = std::chrono::seconds(1);

engine::Range rows_of_table(const LoggedTable& table) {
  return rows_of(keys_of(TxnRange{dynamodb::table_prefix(table.name)}));
}

}  // namespace

void TableServer::start(TablesRow stored, bool recovered) {
  tables_ = std::move(stored);
  // A child gets its parent's tables, and continues their streams from the marker.
  const LogState& log = term_.journal.change_log().state();
  RowChanges changes = switch_streams(log.reset_position == 0 ? log.born : 0);
  if (!changes.empty()) term_.journal.write(std::move(changes));
  if (!recovered) return;
  // Positions may be issued again, so the streams must end before the first write.
  settled_ = term_.host.epoch();
  follow_metadata();
}

void TableServer::tick() {
  follow_metadata();
  if (tables_.by_id.empty()) return;
  purge();
  expiry_.tick();
}

std::optional<Failure> TableServer::admit(const ShardRequest& request) const {
  const TableIds* const ids = required_tables(request);
  const auto is_served = [this](std::uint64_t id) { return tables_.serves(id); };
  if (ids == nullptr || std::ranges::all_of(*ids, is_served)) return std::nullopt;
  return Failure{FailureCode::no_table,
                 "the table was deleted, or its shards have not logged it yet"};
}

void TableServer::survey(CallHandle call, const TablesCall& request) {
  tick();
  const GroupSizes* const sizes = term_.host.group_sizes();
  const auto size_of = [sizes](const std::string& group) {
    return sizes != nullptr && sizes->contains(group) ? sizes->at(group) : ShardContents();
  };
  TableSurvey report{tables_.epoch, sizes != nullptr};
  for (const auto& [id, logged] : tables_.by_id) {
    if (!request.only.empty() && std::ranges::count(request.only, id) == 0) continue;
    report.by_id[id] = {!logged.deleting, size_of(rows_of_table(logged).start)};
    const cluster::SharedTable table = cluster::find_table(term_.host.tables(), logged.name);
    if (!table || table->id != id) continue;
    for (const cluster::TableIndex& index : table->indexes)
      report.by_id[index.id] = {term_.indexes.is_ready(index.id),
                                size_of(row_key(RowKind::index, index.id))};
  }
  term_.calls.respond_read(call, term_.journal.last(), std::move(report));
}

void TableServer::follow_metadata() {
  const cluster::TableSet* const declared = term_.host.tables();
  if (declared == nullptr || followed_ == declared->epoch || settling_) return;
  TablesRow next = follow_tables(tables_, *declared);
  const bool ends_stream = !std::ranges::includes(next.streams(), tables_.streams());
  if (ends_stream && settled_ < declared->epoch) return await_writers(declared->epoch);
  followed_ = declared->epoch;
  log(std::move(next));
}

// A prepared transaction may have been acknowledged while the stream was enabled.
void TableServer::await_writers(Epoch epoch) {
  settling_ = true;
  term_.holds.after_writers(rows_of(RowKind::key), Instant::max(), [this, epoch](bool) {
    settling_ = false;
    settled_ = epoch;
    follow_metadata();
  });
}

void TableServer::log(TablesRow next) {
  if (next == tables_) return;
  tables_ = std::move(next);
  RowChanges changes = switch_streams();
  changes.push_back(put_row(row_key(RowKind::tables), tables_));
  term_.journal.write(std::move(changes));
  purge_at_ = term_.host.now();
}

RowChanges TableServer::switch_streams(Stamp opened) {
  Journal& journal = term_.journal;
  // The floor starts the clock of a bucket that is not watched.
  if (opened == 0 && !tables_.streams().empty()) opened = journal.next_stamp(1);
  StreamTable& streams = journal.change_log().streams();
  RowChanges changes;
  streams.follow(tables_, {term_.ownership.depth(), journal.position().count + 1, opened}, changes);
  const cluster::TableSet* const declared = term_.host.tables();
  if (declared != nullptr && declared->epoch >= tables_.epoch) streams.forget(*declared, changes);
  return changes;
}

void TableServer::purge() {
  if (purging_ || term_.host.now() < purge_at_ || term_.ownership.gated()) return;
  const auto is_deleting = [](const auto& table) { return table.second.deleting; };
  auto next =
      std::find_if(tables_.by_id.upper_bound(last_purged_), tables_.by_id.end(), is_deleting);
  if (next == tables_.by_id.end()) next = std::ranges::find_if(tables_.by_id, is_deleting);
  if (next == tables_.by_id.end()) {
    purge_at_ = Instant::max();
    return;
  }
  const std::uint64_t id = last_purged_ = next->first;
  purging_ = true;
  if (!remaining_.contains(id)) return await_requests(id);
  sweep_items(term_, {remaining_.at(id), [] { return true; }, ChangeCause::table_deleted},
              [this, id](const SweptItems& swept) {
                remaining_.at(id).start = swept.resume;
                if (swept.resume.empty()) {
                  remaining_.erase(id);
                  TablesRow rest = tables_;
                  rest.by_id.erase(id);
                  log(std::move(rest));
                  followed_ = 0;  // another table may wait for the name
                }
                end_step(swept.failed);
              });
}

// The hold is granted after all admitted requests have ended, prepared transactions included.
void TableServer::await_requests(std::uint64_t id) {
  const engine::Range rows = rows_of_table(tables_.by_id.at(id));
  barrier_ =
      term_.holds.acquire({.ranges = {{rows, true}}}, term_.host.now() + purge_barrier_timeout,
                          [this, id, rows](bool held) {
                            term_.holds.release(barrier_);
                            if (held) remaining_.emplace(id, rows);
                            end_step(!held);
                          });
}

void TableServer::end_step(bool failed) {
  purging_ = false;
  if (failed) purge_at_ = term_.host.now() + purge_retry_pause;
  purge();
}

}  // namespace ouro::strong
