#include "strong/leader/index/indexer.hpp"

#include "base/check.hpp"
#include "kv/model/index/index_report.hpp"
#include "kv/model/storage_key.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "strong/model/index/table_schema.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr Duration index_poll_interval = std::chrono::milliseconds(250);
constexpr Duration index_poll_timeout = std::chrono::seconds(2);

std::vector<IndexSpec> declared_indexes(const Leadership& host) {
  if (const cluster::TableSet* const tables = host.tables()) return table_indexes(*tables);
  std::vector<IndexSpec> specs;
  for (const cluster::IndexDefinition& index : host.indexes())
    specs.push_back(JsonSchema::spec_of(index));
  return specs;
}

IndexStateRow new_build(const TermContext& term, SharedIndex index) {
  IndexStateRow state{std::move(index), IndexPhase::building,
                      term.journal.position().recovered_era};
  check(state.index != nullptr);  // the metadata has validated it
  state.marked = state.index->is_unique();
  return state;
}

/// The marker rows whose keys go into a list of the report at `place`.
struct MarkerScan {
  std::size_t place = 0;
  std::vector<std::string> ShardIndexReport::*list = nullptr;
  engine::Range range{};
};

/// The part of IndexReports that needs the disk.
struct ReportJob {
  IndexReports reports{};
  std::vector<MarkerScan> markers{};
  std::string claim{};
  OwnerFilter owned{};

  ShardResponse operator()(const Rows& rows) {
    for (const auto& [place, list, range] : markers) {
      std::vector<std::string>& keys = reports.indexes[place].*list;
      const auto visit = [&](std::string_view key, const SharedBytes& value) {
        const std::optional<ParsedIndexRow> row = parse_index_row(key, value.view());
        if (!row) return ScanStep::corrupt;
        if (owned.owns_row(key)) keys.emplace_back(row->key());
        return keys.size() < kv::oversized_keys_listed ? ScanStep::next : ScanStep::stop;
      };
      if (const Status scanned = scan_rows(rows, range, nullptr, visit); !scanned)
        return storage_failure(scanned.error());
    }
    if (claim.empty()) return std::move(reports);
    const Result<std::optional<SharedBytes>> owner = rows.get(claim, {});
    if (!owner) return storage_failure(owner.error());
    reports.owner = owner->value_or(SharedBytes()).view();
    return std::move(reports);
  }
};

}  // namespace

// A forced recovery can lose claims, and the rows that a split had yet to copy.
void Indexer::start() {
  const Era recovered_era = term_.journal.position().recovered_era;
  SharedIndexes outdated;
  for (const auto& [id, state] : term_.indexes.all())
    if (state.is_maintained() && state.recovered_era != recovered_era)
      outdated.push_back(state.index);
  for (SharedIndex& index : outdated) log(new_build(term_, std::move(index)));
  follow_metadata();
}

void Indexer::tick() {
  follow_metadata();
  builder_.tick();
  remover_.tick();
  collector_.tick();
  if (term_.host.now() >= poll_at_) poll();
}

void Indexer::follow_metadata() {
  const Epoch epoch = term_.host.epoch();
  // An earlier leader may have known later metadata.
  if (followed_ == epoch || epoch < term_.indexes.epoch()) return;
  followed_ = epoch;
  std::set<std::uint64_t> declared;
  std::vector<IndexStateRow> changed;
  for (IndexSpec& spec : declared_indexes(term_.host)) {
    declared.insert(spec.id);
    if (const IndexStateRow* const known = term_.indexes.find(spec.id)) {
      // Recovered metadata can bring an index back. It starts afresh once its rows are gone.
      if (known->phase == IndexPhase::dropping) followed_.reset();
      continue;
    }
    changed.push_back(new_build(term_, compile_index(std::move(spec))));
  }
  for (const auto& [id, state] : term_.indexes.all())
    if (!declared.contains(id) && state.phase != IndexPhase::dropping)
      changed.push_back({state.index, IndexPhase::dropping});
  if (!changed.empty()) term_.journal.write({term_.indexes.set_epoch(epoch)});
  for (IndexStateRow& state : changed) log(std::move(state));
}

void Indexer::poll() {
  polled_.clear();
  for (const IndexPhase phase : {IndexPhase::built, IndexPhase::building})
    for (const std::uint64_t id : term_.indexes.in_phase(phase))
      if (polled_.size() < index_reports_max) polled_.push_back(id);
  if (polled_.empty()) return;
  poll_at_ = Instant::max();
  const std::vector<std::uint32_t> shards =
      term_.shard() == 0 ? term_.layout.all() : std::vector<std::uint32_t>{0};
  const ShardRequest request = IndexStateCall{polled_};
  for (const std::uint32_t shard : shards) {
    auto answered = [this, shard, asked = shards.size()](ShardResponse response) {
      responses_.push_back({shard});
      auto* const reports = std::get_if<IndexReports>(&response);
      if (reports != nullptr && reports->recovered_era == term_.journal.position().recovered_era)
        responses_.back().reports = std::move(*reports);
      if (responses_.size() == asked) conclude_poll();
    };
    term_.effects.send(shard, request, term_.host.now() + index_poll_timeout, answered);
  }
}

void Indexer::conclude_poll() {
  if (term_.shard() != 0) responses_.emplace_back();  // stands for the shards that were not asked
  for (std::size_t place = 0; place < polled_.size(); ++place) {
    const IndexStateRow* const state = term_.indexes.find(polled_[place]);
    if (state == nullptr || !state->is_maintained()) continue;
    IndexProgress progress = progress_of(responses_, place);
    if (!progress.duplicates.empty())
      log({state->index,
           IndexPhase::failed,
           state->recovered_era,
           {},
           std::move(progress.duplicates)});
    else if (state->phase == IndexPhase::built && progress.state == IndexProgress::State::ready)
      log({state->index, IndexPhase::ready, state->recovered_era, {}, {}, state->marked});
  }
  responses_.clear();
  poll_at_ = term_.host.now() + index_poll_interval;
}

void Indexer::log(IndexStateRow state) {
  term_.journal.write({term_.indexes.set(std::move(state))});
}

void Indexer::report(CallHandle call, const IndexStateCall& request) {
  ReportJob job{
      {term_.journal.position().recovered_era}, {}, request.claim, term_.ownership.filter()};
  for (const std::uint64_t id : request.indexes) {
    ShardIndexReport& report = job.reports.indexes.emplace_back();
    const IndexStateRow* const state = term_.indexes.find(id);
    if (state == nullptr) continue;
    report = {state->phase, state->duplicates};
    const JsonSchema* const json = state->index->json();
    if (!request.oversized || json == nullptr || !term_.indexes.is_ready(id)) continue;
    const auto scan = [&](auto list, const std::string& marker) {
      job.markers.push_back({job.reports.indexes.size() - 1, list,
                             index_rows_between(id, marker, kv::prefix_end(marker))});
    };
    scan(&ShardIndexReport::oversized,
         json->rows().oversized_prefix().substr(kv::index_prefix_size));
    if (json->unique()) scan(&ShardIndexReport::unchecked, json->unchecked_prefix());
  }
  if (job.markers.empty() && job.claim.empty())
    return term_.calls.respond_read(call, term_.journal.last(), std::move(job.reports));
  term_.journal.after_apply([this, call, waiting = std::move(job)]() mutable {
    term_.effects.offload(std::move(waiting), [this, call](const ShardResponse& response) {
      term_.calls.respond_read(call, 0, response);
    });
  });
}

}  // namespace ouro::strong
