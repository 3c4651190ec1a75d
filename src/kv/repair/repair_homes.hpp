// Routes anti-entropy and scrub operations from any event loop to the home loops.
#pragma once

#include "kv/repair/agreement.hpp"
#include "kv/repair/compare_wire.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/repair/old_names.hpp"
#include "kv/repair/scrub_sums.hpp"
#include "kv/replica/homes.hpp"

#include <utility>
#include <vector>

namespace ouro::kv {

struct RepairControl;
class AntiEntropy;
class ArcScrub;

/// For use on the same loop as its Homes. Borrows the Homes and each loop's repair objects.
class RepairHomes {
 public:
  struct Home {
    AntiEntropy* repair;
    ArcScrub* scrub;
  };
  /// `repairs[i]` belongs to loop i of `homes`.
  RepairHomes(Homes& homes, std::vector<Home> repairs)
      : homes_(homes), repairs_(std::move(repairs)) {}

  /// The clocks of this node whose hashes differ from `marks`.
  Task<Compared> compare(std::vector<ClockMark> marks);
  /// AntiEntropy::agree() over all loops.
  Task<Result<Agreement>> agree(DotSet boots);
  /// What this node still stores of dropped buckets.
  Task<Result<OldNames>> old_names(OldNamesOrder order);
  /// Pauses, resumes or triggers anti-entropy on all loops.
  Task<void> control(RepairControl control);
  /// What this node knows about a key besides its object.
  Task<Result<KeyNotes>> notes(NotesOrder order);
  /// ArcScrub::sums(), run on the arc's home loop.
  Task<Result<Sums>> sums(SumsOrder order);

 private:
  Homes& homes_;
  std::vector<Home> repairs_;
};

}  // namespace ouro::kv
