#include "kv/scan/query_rows.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/oversized_keys.hpp"
#include "kv/storage/range_bisection.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <unordered_set>
#include <utility>

namespace ouro::kv {
namespace {

/// The rows that one round may pass: a constant, and more for each key that is wanted.
constexpr std::size_t round_rows_base = 65'536, round_rows_per_key = 32;
constexpr std::size_t rows_on_loop_max = 2048;
/// The engine iterates only forwards, so a reverse query buffers about this many rows at most.
constexpr std::size_t reverse_chunk_rows_max = 4096;

class Nominator {
 public:
  Nominator(engine::Db& db, const NameOrder& order, const QueryPlan& plan,
            const engine::ReadOptions& options)
      : db_(db),
        order_(order),
        plan_(plan),
        options_(options),
        prefix_(plan.index().is_key_order() ? names_prefix(order.bucket, order.generation)
                                            : plan.index().prefix() + order.partition),
        round_{order.start, order.end} {}

  Result<Nominees> run() {
    if (!plan_.index().is_key_order())
      if (const Status read = read_oversized(); !read) return read.error();
    if (!found_.oversized.empty()) return std::move(found_);
    const Result<std::vector<engine::Range>> ranges = row_ranges();
    if (!ranges) return ranges.error();
    const Status walked = order_.backwards ? walk_backwards(*ranges) : walk_forwards(*ranges);
    if (!walked) return walked.error();
    while (!stopped() && !unindexed_.empty()) nominate_unindexed();
    return std::move(found_);
  }

 private:
  bool stopped() const { return !found_.end.empty(); }
  bool is_before(std::string_view a, std::string_view b) const {
    return order_.backwards ? b < a : a < b;
  }
  bool is_wanted(ring::Token token) const {
    return order_.arcs.contains(ring::arc_of(token, order_.arc_count));
  }
  static Error too_long_for_loop() { return {ErrorCode::would_block, "the query needs a lane"}; }

  /// Computes the positions at which oversized records would have been nominated by rows.
  Status read_oversized() {
    std::vector<std::string> keys;
    std::size_t bytes = 0;
    bool too_many = false;
    const bool on_loop = options_.mode == ReadMode::cached;
    const OversizedScan scan{plan_.index(), order_.bucket, prefix_ + oversized_marker, order_.now,
                             [this](ring::Token token) { return is_wanted(token); }};
    Status read = for_each_oversized(db_, scan, options_, [&](const OversizedRecord& record) {
      keys.emplace_back(record.key);
      bytes += record.size;
      too_many = keys.size() > oversized_keys_max &&
                 (keys.size() > oversized_reads_max || bytes > oversized_read_bytes_max);
      if (on_loop || too_many) return false;
      add_unindexed(record);
      return true;
    });
    if (on_loop && !keys.empty()) return too_long_for_loop();
    if (too_many) found_.oversized.assign(keys.begin(), keys.begin() + oversized_keys_max + 1);
    std::ranges::sort(unindexed_, [this](const Nominee& a, const Nominee& b) {
      return is_before(b.position, a.position);
    });
    return read;
  }

  void add_unindexed(const OversizedRecord& record) {
    std::string first;
    plan_.index().for_each_value(record.live, [&](std::string_view text) {
      JsonTree document;
      if (!document.parse_object(text)) return true;
      std::optional<std::string> position = plan_.candidate_tuple(document);
      if (position && round_.contains(position->append(record.key)) &&
          (first.empty() || is_before(*position, first)))
        first = *std::move(position);
      return true;
    });
    if (!first.empty())
      unindexed_.push_back({std::move(first), std::string(record.key), record.token});
  }

  Result<std::vector<engine::Range>> row_ranges() const {
    bool correlated = false;
    if (plan_.depends_on_correlation()) {
      const std::string marker = std::string(prefix_).append(correlated_marker);
      const auto rows = db_.scan(names_table, {marker, prefix_end(marker)}, options_);
      rows->seek_to_first();
      if (const Status status = rows->status(); !status) return status.error();
      correlated = rows->valid();
    }
    std::vector<engine::Range> ranges;
    for (PositionRange& range : plan_.ranges(correlated)) {
      range.intersect(round_);
      if (range.empty()) continue;
      ranges.push_back(
          {prefix_ + range.start, range.end.empty() ? prefix_end(prefix_) : prefix_ + range.end});
    }
    if (options_.mode == ReadMode::cached && ranges.size() > few_names) return too_long_for_loop();
    return ranges;
  }

  Status walk_forwards(const std::vector<engine::Range>& ranges) {
    for (auto range = ranges.begin(); range != ranges.end() && !stopped(); ++range) {
      const auto rows = db_.scan(names_table, *range, options_);
      for (rows->seek_to_first(); rows->valid(); rows->next())
        if (Status seen = visit(rows->key(), rows->value()); !seen || stopped()) return seen;
      if (Status status = rows->status(); !status) return status;
    }
    return {};
  }

  Status walk_backwards(std::vector<engine::Range> ranges) {
    std::size_t chunk = std::min<std::size_t>(order_.keys + 1, reverse_chunk_rows_max);
    while (!ranges.empty()) {
      engine::Range& range = ranges.back();
      const auto rows = db_.scan(names_table, range, options_);
      const std::string begin = begin_of_last(*rows, range, chunk);
      std::vector<std::pair<std::string, std::string>> last;
      for (rows->seek(begin); rows->valid(); rows->next())
        last.emplace_back(rows->key(), rows->value());
      if (Status status = rows->status(); !status) return status;
      for (; !last.empty(); last.pop_back())
        if (Status seen = visit(last.back().first, last.back().second); !seen || stopped())
          return seen;
      range.end = begin;
      if (begin == range.start)
        ranges.pop_back();
      else
        chunk = std::min(4 * chunk, reverse_chunk_rows_max);
    }
    return {};
  }

  Status visit(std::string_view row, std::string_view value) {
    const std::string_view position = row.substr(prefix_.size());
    while (!stopped() && !unindexed_.empty() && is_before(unindexed_.back().position, position))
      nominate_unindexed();
    if (++rows_ > rows_on_loop_max && options_.mode == ReadMode::cached) return too_long_for_loop();
    if (!stopped() && rows_ > round_rows_base + round_rows_per_key * order_.keys)
      found_.end = end_before(std::string(position), order_.backwards);
    if (stopped()) return {};
    std::string_view encoded_links;
    const Result<NameEntry> entry = decode_name(value, &encoded_links);
    if (!entry) return entry.error();
    if (!is_wanted(entry->token)) return {};
    const std::optional<RowLinks> links = RowLinks::decode(encoded_links);
    if (links && !plan_.may_list(position, *links)) return {};
    const std::optional<std::string_view> key = plan_.index().key_at(position);
    if (!links || !key)
      return Error{ErrorCode::corruption, "table names: an index row is malformed"};
    nominate({std::string(position), std::string(*key), entry->token});
    return {};
  }

  void nominate(Nominee nominee) {
    if (!nominated_.insert(nominee.key).second) return;
    if (found_.keys.size() < order_.keys)
      found_.keys.push_back(std::move(nominee));
    else
      found_.end = end_before(std::move(nominee.position), order_.backwards);
  }

  void nominate_unindexed() {
    nominate(std::move(unindexed_.back()));
    unindexed_.pop_back();
  }

  engine::Db& db_;
  const NameOrder& order_;
  const QueryPlan& plan_;
  const engine::ReadOptions& options_;
  const std::string prefix_;  // of the rows, before their positions
  const PositionRange round_;
  std::vector<Nominee> unindexed_;  // oversized keys that are still ahead, the nearest last
  std::unordered_set<std::string> nominated_;
  std::size_t rows_ = 0;
  Nominees found_;
};

}  // namespace

Result<Nominees> nominate_keys(engine::Db& db, const NameOrder& order, const QueryPlan& plan,
                               const engine::ReadOptions& options) {
  return Nominator(db, order, plan, options).run();
}

}  // namespace ouro::kv
