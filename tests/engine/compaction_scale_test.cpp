// The cost of compaction up to 10 TB. Run with --success for the figures of decision 7.
#include "tests/engine/torture.hpp"
#include "tests/engine/tree_model.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <cstdint>

namespace ouro::engine::compaction_scale_test {
namespace {

constexpr double gigabyte = 1e9, terabyte = 1e12;
constexpr double memtable = 64 << 20;

/// The address sanitizer's build stops at a fraction of each size.
double scaled(double bytes) { return bytes / static_cast<double>(torture::step()); }

enum class Load : std::uint8_t { random, sequential, overwriting };

void write(TreeModel& tree, double bytes, double flush_bytes, bool sequential = false) {
  constexpr std::uint64_t keys = 1 << 30;
  for (std::uint64_t i = 0; static_cast<double>(i) * flush_bytes < bytes; ++i) {
    if (sequential)
      tree.flush(flush_bytes, i * keys, (i + 1) * keys);
    else
      tree.flush(flush_bytes);
    if (tree.level0_runs() >= Options().level0_runs_max) tree.settle();
  }
}

/// Fills an empty table with `bytes`, or overwrites a table of that size once.
TreeModel::Cost cost_of(Load load, double bytes, const Options& options = {}) {
  const auto flush_bytes = static_cast<double>(options.memtable_bytes);
  TreeModel tree(options, load == Load::overwriting ? bytes : 0);
  if (load == Load::overwriting) {
    tree.fill(level_count - 1, bytes);
    write(tree, bytes / 2, flush_bytes);
    tree.cost = {};
  }
  const double head = load == Load::random ? bytes * 0.9 : 0;
  write(tree, head, flush_bytes);
  CHECK(tree.cost.largest_merge <= static_cast<double>(merge_bytes_max(options)));
  tree.cost.largest_merge = 0;  // of the table at its full size
  write(tree, bytes - head, flush_bytes, load == Load::sequential);
  CHECK(tree.bytes() > 0.99 * bytes);
  CHECK(tree.bytes() < 1.4 * bytes);
  CHECK(static_cast<double>(tree.files() * options.table_file_bytes) < 1.5 * tree.bytes());
  return tree.cost;
}

TEST_CASE("a terabyte is written with bounded merges and amplification", "[scale]") {
  for (const Load load : {Load::random, Load::sequential, Load::overwriting}) {
    const TreeModel::Cost cost = cost_of(load, terabyte);
    CAPTURE(load);
    CHECK(cost.amplification() < (load == Load::sequential ? 1.1 : 18));
    CHECK(cost.largest_merge < 6 * gigabyte);
  }
}

TEST_CASE("ten terabytes cost little more for each byte than one", "[scale]") {
  // The model's time grows with the square of the file count, so the files are larger here.
  for (const Load load : {Load::random, Load::sequential, Load::overwriting}) {
    Options options;
    options.memtable_bytes = load == Load::random ? 256 << 20 : 1 << 30;
    options.table_file_bytes = options.memtable_bytes;
    const TreeModel::Cost cost = cost_of(load, scaled(10 * terabyte), options);
    CAPTURE(load);
    CHECK(cost.amplification() < (load == Load::sequential ? 1.1 : 25));
    CHECK(cost.largest_merge <= static_cast<double>(merge_bytes_max(options)));
  }
}

TEST_CASE("merges are bounded at ten terabytes with the default sizes", "[scale]") {
  TreeModel tree({});
  unsigned level = 0;
  for (const double size : {1, 14, 73, 385, 2027, 7500}) tree.fill(++level, size * gigabyte);
  tree.settle();
  tree.cost = {};
  write(tree, scaled(40 * gigabyte), memtable);
  // Evenly filled levels are the worst case: no file is cheaper to push down than another.
  CHECK(tree.cost.amplification() < 30);
  CHECK(tree.cost.largest_merge < 6 * gigabyte);
}

TEST_CASE("each doubling adds a bounded amount to amplification, also for small flushes",
          "[scale]") {
  for (const double flush_bytes : {memtable, memtable / 10, memtable / 64}) {
    TreeModel tree({});
    write(tree, 128 * flush_bytes, flush_bytes);
    for (int doublings = 1; doublings <= 6; ++doublings) {
      write(tree, tree.cost.flushed, flush_bytes);
      CAPTURE(flush_bytes, doublings);
      CHECK(tree.cost.amplification() < 6 + 2 * doublings);
    }
  }
}

TEST_CASE("merges stay bounded while writes keep level 0 at its stop", "[scale]") {
  TreeModel tree({});
  while (tree.cost.flushed < scaled(terabyte)) {
    while (tree.level0_runs() < Options().level0_runs_stop) tree.flush(memtable);
    ouro::check(tree.compact());
  }
  CHECK(tree.cost.amplification() < 18);
  CHECK(tree.cost.largest_merge <= static_cast<double>(merge_bytes_max({})));
}

TEST_CASE("a tree with an oversized level 1, as 0.3.0 left it, recovers in bounded merges",
          "[scale]") {
  using Sizes = std::array<double, level_count>;
  for (const Sizes& sizes : {Sizes{0, 200, 1, 2, 4, 40, 750}, Sizes{0, 100, 4, 4, 4, 130, 750},
                             Sizes{0, 240, 1, 0, 0, 0, 750}, Sizes{0, 20, 1, 2, 4, 220, 750}}) {
    CAPTURE(sizes[1]);
    TreeModel tree({});
    for (unsigned level = 1; level < level_count; ++level)
      if (sizes[level] > 0) tree.fill(level, sizes[level] * gigabyte);
    write(tree, 8 * memtable, memtable);
    // 0.3.0 rewrote level 1 for every eight flushes.
    CHECK(tree.cost.merged < sizes[1] * gigabyte);
    write(tree, 100 * gigabyte, memtable);
    CHECK(tree.cost.amplification() < 25);
    CHECK(tree.cost.largest_merge < 6 * gigabyte);
  }
}

}  // namespace
}  // namespace ouro::engine::compaction_scale_test
