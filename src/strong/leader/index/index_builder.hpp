// Gives the keys that are older than an index their rows, claims and markers (rules I2, U4, U5).
#pragma once

#include "strong/leader/index/claim_sender.hpp"
#include "strong/leader/term_context.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::strong {

/// Works on one piece of keys at a time, at the background rate. Indexes take turns, so a small one
/// does not wait for a large one. A piece that fails is repeated after a pause.
class IndexBuilder {
 public:
  explicit IndexBuilder(TermContext& term) : term_(term), claims_(term) {}

  void tick();

 private:
  struct Piece {
    RowChanges rows{};
    RowChanges markers{};
    std::vector<ClaimTask> claims{};
    std::string unclaimable{};  // a key with KeyEntries::unclaimable
    std::string end{};          // of the keys that were read, as in KeyRange
    std::size_t bytes = 0;      // read and written
  };

  static Result<Piece> read_piece(const Rows& rows, const KeyRange& keys, const SharedIndex& index,
                                  const std::pair<KeyLayout, OwnerFilter>& place);

  bool is_building() const;
  void delete_old_rows(std::string start);
  void find_piece(const std::string& start);
  void hold(KeyRange keys);
  void read(KeyRange keys);
  void store(Result<Piece> piece);
  void advance(const Piece& piece, std::vector<std::string> duplicates);
  void pause();

  TermContext& term_;
  ClaimSender claims_;
  SharedIndex index_;        // of the current or last piece
  bool only_marks_ = false;  // that index is one of IndexCatalog::unmarked()
  HoldId hold_ = 0;
  Instant resume_at_{};  // the maximum while a piece is in progress
};

}  // namespace ouro::strong
