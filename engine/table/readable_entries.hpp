// Iterates over the entries of a table file that can still be read.
#pragma once

#include "engine/db.hpp"
#include "engine/table/table_iterator.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::engine {

/// Skips blocks that fail their checksum or that the device cannot read, and records which keys
/// they may have held. For one forward pass on one thread.
class ReadableEntries final : public EntryIterator {
 public:
  explicit ReadableEntries(const std::shared_ptr<const TableReader>& file);

  void seek(std::string_view key, Sequence sequence) override;
  void seek_to_first() override;
  void next() override;
  bool valid() const override { return blocks_.valid(); }
  Entry entry() const override { return blocks_.entry(); }
  Status status() const override { return blocks_.status(); }

  /// One range around all blocks skipped so far. It includes the readable key on either side, other
  /// versions of which may have been lost.
  const std::optional<Range>& lost() const { return lost_; }

 private:
  void skip_unreadable();

  TableIterator blocks_;
  std::string previous_key_;
  std::string largest_key_;
  std::optional<Range> lost_;
};

}  // namespace ouro::engine
