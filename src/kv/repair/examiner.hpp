// Asks all who may have something of a key for it.
#pragma once

#include "kv/model/placed.hpp"
#include "kv/repair/forensics.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/replica/part.hpp"

namespace ouro::kv {

/// What this node knows of a key besides its object.
Task<Result<KeyNotes>> notes_here(Collaborators with, NotesOrder order);

/// For one loop of a node.
class Examiner final : public Forensics {
 public:
  explicit Examiner(Collaborators with) : with_(with) {}

  Task<Outcome<KeyReport>> examine(KeyName name, Instant deadline) override;

 private:
  Collaborators with_;
};

}  // namespace ouro::kv
