// Where on the ring does this node have keys of a bucket?
//
// Keys lie by token, so those of a small bucket are spread among all others. The table `clocks` has
// a row for each bucket and each of 2^14 stretches of the ring in which the node has had a key of
// it: whoever lists the bucket reads these stretches only. A row is written with each key that
// comes into being (mostly once more the same) and stays until the bucket is dropped; so a stretch
// may be empty by now, but none is missing.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The bytes at the end of a row that hold the number of its part of the ring.
inline constexpr std::size_t place_size = 2;

/// The row of the table `clocks` that belongs to a key of the table `data`; its value is empty.
/// Nothing for what is no data key.
std::string place_row(std::string_view data_key);

/// The parts of `range` (of the table `data`) outside of which there is no key of the bucket,
/// ascending; all of it while is_indexed() is false. `at` gives the state to look at.
Result<std::vector<engine::Range>> places_of(const ArcSnapshot& at, std::string_view bucket,
                                             std::uint64_t generation, engine::Range range);

/// Have all keys their rows, here and in the table `names` (kv/storage/names.hpp)? Not in a
/// directory that an earlier build has written, until it was read through once.
Result<bool> is_indexed(engine::Db& db, engine::ReadOptions options = {});

/// Schedules a rebuild of `names` and the secondary indexes, because scans would omit the keys of
/// rows that were lost. While the IndexBuilder runs, only it may call this.
void forget_index(engine::Batch& batch);

/// For the last batch of a pass over all keys (kv/maintenance/index_builder.hpp).
void mark_indexed(engine::Batch& batch);

/// Has the node had a key of the bucket, in any of its generations that are not swept yet?
Result<bool> has_places(engine::Db& db, std::string_view bucket);

/// The names of the buckets that this node has had keys of since they were made, each once, at most
/// `most`, without the nodes' own; in bucket_order(), and only those behind `after` unless that is
/// empty. Blocking: a seek for each.
Result<std::vector<std::string>> buckets_here(engine::Db& db, const cluster::View& view,
                                              std::size_t most, std::string_view after = {});

/// A key that sorts as buckets_here() does: shorter names first, then by their bytes.
std::string bucket_order(std::string_view bucket);

/// The places of the generations that a view has left behind.
struct DroppedPlaces {
  using Set = std::bitset<std::size_t{1} << 14>;
  struct Generation {
    std::string row_prefix;
    Set places;
  };
  std::vector<Generation> generations;
  Set to_read;        ///< Their union, or every place while is_indexed() is false.
  bool more = false;  ///< Further generations did not fit, and need another sweep.
};
/// Blocking: a seek for each bucket, and the rows of at most `generations_max` dropped generations.
Result<DroppedPlaces> dropped_places(engine::Db& db, const cluster::View& view,
                                     std::size_t generations_max = 4096);

struct SweepPiece {
  /// Removes dropped keys, and the rows of the places that have none left. An interrupted sweep
  /// therefore still finds every remaining key.
  engine::Batch batch;
  std::size_t keys = 0;
  std::size_t visited = 0;  ///< Bytes that were read, with an estimate for each seek.
  std::string next;         ///< The data key to continue at; empty after the last piece.
};
/// Reads `dropped.to_read` from the data key `start` on. Blocking, of bounded work.
Result<SweepPiece> sweep_piece(engine::Db& db, const cluster::View& view,
                               const DroppedPlaces& dropped, const std::string& start,
                               const ScanLimits& limits);

}  // namespace ouro::kv
