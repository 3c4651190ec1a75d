#include "strong/leader/item_sweep.hpp"

#include "strong/leader/head_rows.hpp"
#include "strong/model/index/index_changes.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t swept_items_max = 256;
/// Of the old rows that a step logs. The item that exceeds it is the last.
constexpr std::size_t swept_old_bytes_max = std::size_t{2} << 20;
/// Approximates what deleting an item costs in addition to its key.
constexpr std::size_t swept_item_overhead = 64;
/// Requests for the other items of the step queue behind its holds.
constexpr Duration sweep_hold_timeout = std::chrono::milliseconds(250);

struct SweepCandidates {
  std::map<std::string, std::string> rows{};  // by the key of their item
  std::string resume{};
  std::size_t bytes = 0;
};

bool is_key_row(std::string_view row) { return row.starts_with(static_cast<char>(RowKind::key)); }

Result<SweepCandidates> find_sweep_candidates(const Rows& rows, const engine::Range& range) {
  SweepCandidates found;
  const auto visit = [&found](std::string_view row, const SharedBytes& value) {
    if (found.rows.size() == swept_items_max) {
      found.resume = row;
      return ScanStep::stop;
    }
    found.bytes += row.size() + swept_item_overhead;
    if (is_key_row(row)) {
      found.rows.emplace(row.substr(1), row);
      return ScanStep::next;
    }
    const std::optional<ParsedIndexRow> parsed = parse_index_row(row, value.view());
    if (!parsed) return ScanStep::corrupt;
    found.rows.emplace(parsed->key(), row);
    return ScanStep::next;
  };
  if (const Status scanned = scan_rows(HeadRows(rows), range, nullptr, visit); !scanned)
    return scanned.error();
  return found;
}

/// Its pending callbacks keep it alive.
class SweepStep : public std::enable_shared_from_this<SweepStep> {
 public:
  SweepStep(TermContext& term, ItemSweep sweep, std::move_only_function<void(SweptItems)> done)
      : term_(term), sweep_(std::move(sweep)), done_(std::move(done)) {}

  void scan() {
    term_.effects.offload(
        [range = sweep_.rows](const Rows& rows) { return find_sweep_candidates(rows, range); },
        [self = shared_from_this(), began = term_.host.now()](Result<SweepCandidates> found) {
          self->scan_time_ = self->term_.host.now() - began;
          if (!found) return self->fail();  // the engine reports damage by itself
          self->found_ = *std::move(found);
          self->hold();
        });
  }

 private:
  void hold() {
    for (const auto& [key, row] : found_.rows)
      if (term_.ownership.owns(key)) reads_.keys.push_back({key, true, false});
    if (reads_.keys.empty()) return finish();
    if (term_.ownership.gated() || term_.journal.check_writable(false)) return fail();
    auto granted = [self = shared_from_this()](bool held) {
      if (held) return self->admit();
      self->term_.holds.release(self->hold_);
      self->fail();
    };
    hold_ = term_.holds.acquire(claims_of(reads_), term_.host.now() + sweep_hold_timeout,
                                std::move(granted));
  }

  void admit() {
    auto admitted = [self = shared_from_this()](std::optional<WritePause::Pass> pass) {
      if (pass)
        return self->term_.pins.preserve(writable_keys(self->reads_),
                                         [self, given = *pass] { self->read(given); });
      self->term_.holds.release(self->hold_);
      self->fail();
    };
    term_.pause.admit(term_.pause.covers(reads_), term_.host.now() + sweep_hold_timeout,
                      std::move(admitted));
  }

  void read(WritePause::Pass pass) {
    term_.reader.read(reads_, [self = shared_from_this(), pass](Result<SeenRows> seen) {
      if (seen) return self->remove(self->deletions(seen->read), pass);
      self->release(pass);
      self->fail();
    });
  }

  Part deletions(const ShardRead& read) {
    Part part;
    std::size_t old_bytes = 0, at = 0;
    for (; at < reads_.keys.size() && old_bytes < swept_old_bytes_max; ++at) {
      const std::string& key = reads_.keys[at].key;
      const KeyRow& item = read.keys[at].row;
      if (item.etag == 0 || !has_row(read, key)) continue;
      part.writes.push_back({key, {}, 0, item.expires, sweep_.cause});
      old_bytes += term_.journal.change_log().old_size(key, read.keys[at]);
    }
    if (!delete_index_rows(read, part) || at < reads_.keys.size())
      found_.resume = sweep_.rows.start;
    return part;
  }

  void remove(Part part, WritePause::Pass pass) {
    std::vector<std::string> keys = part.written_keys();
    auto log = [self = shared_from_this(), pass,
                removed = std::move(part)](const OldRows& old) mutable {
      self->release(pass);
      if (!self->sweep_.is_wanted() || old.overflowed()) return self->fail();
      if (removed.has_effect()) self->term_.journal.write(std::move(removed), old);
      self->found_.bytes += old.bytes;
      self->finish();
    };
    term_.old_rows.read(std::move(keys), std::move(log));
  }

  void release(WritePause::Pass pass) {
    term_.holds.release(hold_);  // its waiters run only after the caller has returned
    term_.pause.release(pass);
  }

  [[nodiscard]] bool has_row(const ShardRead& read, const std::string& key) const {
    const std::string& row = found_.rows.at(key);
    if (is_key_row(row)) return true;
    const IndexedKey* const indexed = find_indexed(read, key);
    return indexed != nullptr &&
           std::ranges::count(indexed->entries.rows, row, &RowChange::key) > 0;
  }

  void finish() {
    Continuation report = [self = shared_from_this()] {
      self->done_({false, self->found_.resume, self->scan_time_});
    };
    if (found_.bytes == 0) return report();
    term_.effects.pace(found_.bytes, std::move(report));
  }

  void fail() { done_({true, sweep_.rows.start, scan_time_}); }

  TermContext& term_;
  ItemSweep sweep_;
  std::move_only_function<void(SweptItems)> done_;
  Duration scan_time_{};
  SweepCandidates found_;
  ReadSet reads_;
  HoldId hold_ = 0;
};

}  // namespace

void sweep_items(TermContext& term, ItemSweep sweep,
                 std::move_only_function<void(SweptItems)> done) {
  term.journal.after_apply([step = std::make_shared<SweepStep>(term, std::move(sweep),
                                                               std::move(done))] { step->scan(); });
}

}  // namespace ouro::strong
