// Walking the entries of one table file.
#pragma once

#include "engine/entry.hpp"
#include "engine/table/block.hpp"
#include "engine/table/table_reader.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace ouro::engine {

/// Pins one block and its index. With fill_cache false it reads ahead in large pieces, past the
/// cache.
class TableIterator final : public EntryIterator {
 public:
  TableIterator(std::shared_ptr<const TableReader> table, const IterateOptions& options)
      : table_(std::move(table)), options_(options) {}

  void seek(std::string_view key, Sequence sequence) override;
  void seek_to_first() override;
  void next() override;
  bool valid() const override { return block_ != nullptr; }
  Entry entry() const override { return block_->entry(at_); }
  Status status() const override;
  void request_values() const override;

  /// After an error: on to the first entry behind the block that could not be read, for repair.
  /// An unreadable index takes all blocks of its partition with it.
  void skip_block();

 private:
  bool enter_partition(std::size_t partition);
  void enter(BlockId id);
  BlockId following() const;
  Result<std::shared_ptr<const Block>> fetch(std::size_t number);
  std::uint64_t read_ahead_limit() const;
  Status read_ahead(std::uint64_t offset, std::uint64_t size);

  std::shared_ptr<const TableReader> table_;
  IterateOptions options_;
  std::shared_ptr<const Block> block_;               ///< Null: not valid.
  BlockId id_;                                       ///< Of block_.
  std::shared_ptr<const IndexPartition> partition_;  ///< Of id_; null if it was not read.
  std::size_t at_ = 0;                               ///< In block_.
  std::optional<Error> failed_;
  std::unique_ptr<char[]> ahead_;
  std::uint64_t ahead_capacity_ = 0;
  std::uint64_t ahead_begin_ = 0, ahead_end_ = 0;  ///< What part of the file is in ahead_.
  std::uint64_t read_bytes_ = 0;
};

}  // namespace ouro::engine
