// Content-defined chunking of a stream of records. Pure code.
#pragma once

#include "backup/format/manifest.hpp"
#include "base/hash.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::backup {

struct ChunkSizes {
  std::size_t min = std::size_t{256} << 10;
  std::size_t spread = std::size_t{1} << 20;  ///< The mean size beyond `min`.
  std::size_t max = std::size_t{4} << 20;     ///< Exceeded by at most one record.
  std::size_t patched_min = 4096;  ///< A smaller chunk is written again instead of patched.
  std::size_t patches = chunk_patches_max;  ///< The longest chain of patches on a chunk.
};

/// A record ends a chunk with a probability that is proportional to its size, decided by the hash
/// of its key. Boundaries therefore stay where they are when other keys change, and do not depend
/// on how the records were paged.
class Chunker {
 public:
  explicit Chunker(ChunkSizes sizes) : sizes_(sizes) {}

  /// Appends an encoded record. True if the chunk is complete and must be taken.
  bool add(std::string_view key, std::string_view record) {
    chunk_ += record;
    return chunk_.size() >= sizes_.max ||
           (chunk_.size() >= sizes_.min && hash64(key) % sizes_.spread < record.size());
  }

  bool empty() const { return chunk_.empty(); }
  std::size_t size() const { return chunk_.size(); }
  std::string take() { return std::exchange(chunk_, {}); }

 private:
  ChunkSizes sizes_;
  std::string chunk_;
};

}  // namespace ouro::backup
