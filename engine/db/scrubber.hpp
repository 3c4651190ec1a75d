// Which bytes of the table files to check next, so that rot is found while replicas still have what
// it destroyed.
#pragma once

#include "engine/db.hpp"
#include "engine/scrub_cursor.hpp"
#include "engine/table/table_verifier.hpp"
#include "engine/version/version.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>

namespace ouro::engine {

/// Goes through the table files and value files in the order of their numbers, a bounded piece at a
/// time. Files that are made during a round belong to the next one, or a round would never end
/// under writes. For one thread at a time.
class Scrubber {
 public:
  /// Checks about `bytes` of the files of `version`. All file numbers below `next_number` have been
  /// given out. A file that cannot be read counts as damaged and is left at that place.
  ScrubProgress advance(const Version& version, std::uint64_t next_number, std::size_t bytes);

  /// See engine/scrub_cursor.hpp.
  ScrubCursor cursor() const { return {file_ || values_ ? last_ - 1 : last_, round_end_}; }
  void seek(ScrubCursor to);

 private:
  /// Begins the file after the last one. False if the round has none left.
  bool begin_file(const Version& version);
  /// Checks a piece of the current file. True at its end.
  Result<bool> step(std::size_t bytes, VerifyReport& report, ScrubProgress& progress);
  void end_file();

  std::uint64_t last_ = 0;       ///< Number of the file that is or was being checked; 0: none yet.
  std::uint64_t round_end_ = 0;  ///< Numbers from here on belong to the next round.
  TableFile file_;               ///< Null between files.
  std::unique_ptr<TableVerifier> verifier_;  ///< Of file_.
  std::shared_ptr<ValueFile> values_;        ///< Instead of file_.
  std::uint64_t offset_ = 0;                 ///< In values_.
};

}  // namespace ouro::engine
