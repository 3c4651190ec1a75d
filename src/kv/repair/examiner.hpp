// Asks all who may have something of a key for it.
#pragma once

#include "kv/model/placed.hpp"
#include "kv/repair/forensics.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/repair/repair_collaborators.hpp"

namespace ouro::kv {

/// What this node knows of a key besides its object.
Task<Result<KeyNotes>> notes_here(RepairCollaborators with, NotesOrder order);

/// For one loop of a node.
class Examiner final : public Forensics {
 public:
  explicit Examiner(RepairCollaborators with) : with_(with) {}

  Task<Outcome<KeyReport>> examine(KeyName name, Instant deadline) override;

 private:
  RepairCollaborators with_;
};

}  // namespace ouro::kv
