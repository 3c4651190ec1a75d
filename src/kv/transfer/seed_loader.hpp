// Turns the chunks of a seed into files, and derives the rows that belong to their objects.
#pragma once

#include "engine/bulk_load.hpp"
#include "kv/model/object.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/index_rows.hpp"
#include "kv/wire/transfer_wire.hpp"

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

/// What the home loop has to do after a step of the loader.
struct LoadedPart {
  std::size_t next = 0;             ///< The first entry of the chunk that was not taken.
  std::vector<engine::Batch> rows;  ///< To commit. Their objects are installed.
  Stamp newest{};
  bool has_rests = false;
  std::vector<std::string> record_gaps;  ///< See has_record_gap().
};

/// For use on one lane. Borrows the database.
class SeedLoader {
 public:
  /// `clock` is that of the source's snapshot. `indexes` may be null.
  SeedLoader(engine::Db& db, ArcId arc, DotSet clock, std::shared_ptr<const IndexSet> indexes);

  /// Stores the chunk's records unchanged, from entry `first` to its end or to the next install.
  /// The last chunk of an arc ends with an install.
  Result<LoadedPart> take(const Chunk& chunk, std::size_t first);

 private:
  Status add(const std::string& key, const SharedBytes& record, LoadedPart& part);
  void derive_rows(const std::string& key, const Object& object);
  bool is_due() const;

  const ArcId arc_;
  const DotSet clock_;
  const std::shared_ptr<const IndexSet> indexes_;
  engine::BulkLoad load_;
  // A removal finds rows through their objects, so they wait here until those are installed.
  std::vector<engine::Batch> rows_;
  std::set<std::string> places_;
  std::size_t row_bytes_ = 0;
};

}  // namespace ouro::kv
