// What becomes of keys that turn up where their bucket was before it was configured?
//
// A bucket that seems to have no keys gets its n and placement at once, in a new generation, also
// while a node is silent. That node may have taken a write with w=1. So the former generation is
// not swept: it is replicated as the defaults say, and the first owner of each key in it writes the
// key into the new one, as a client that knew of nothing there, and deletes it in the former.
// A typed bucket takes no such key, so there the key is retained and reported.
// (docs/decisions/0018-former-bucket-generations.md)
#pragma once

#include "base/lane.hpp"
#include "engine/db.hpp"
#include "kv/coordinator.hpp"
#include "kv/replica/part.hpp"

#include <functional>
#include <memory>
#include <string>

namespace ouro::kv {

/// For one loop of a node. Borrows its parts.
class FormerKeys {
 public:
  struct Parts {
    Collaborators with;
    Coordinator& coordinator;
    engine::Db& db;
    Lane& lane;  ///< Blocking reads.
    /// Told of a key that its bucket does not take as it is now, and why. It is kept.
    std::function<void(const KeyName&, const Failure&)> refused;
    /// Writes a key of a strong bucket unless it exists, and returns whether it did.
    std::function<Task<Outcome<bool>>(Put)> create_strong;
  };
  explicit FormerKeys(Parts parts) : parts_(std::move(parts)) {}

  /// Has some bucket a former generation?
  static bool may_exist(const cluster::View& view);

  /// Moves those of which this node is the first owner in `view`, at the governor's pace. Since
  /// that view it must have got all that members had: else it would bring back what was deleted.
  /// Error: not all could be moved now; to call it again is safe.
  Task<Status> move_all(std::shared_ptr<const cluster::View> view);
  /// A bucket that rejected a key in the last move_all(); empty if none did.
  const std::string& retaining() const { return retaining_; }
  /// What is under way ends soon.
  void close() { closing_ = true; }

 private:
  struct Key;
  Task<Status> move_bucket(std::shared_ptr<const cluster::View> view, std::string bucket);
  Task<Status> move_key(const Key& key);
  Task<Outcome<void>> write_strong(const Key& key, const Sibling& value);
  Task<Outcome<void>> write_anew(const Key& key, const Sibling& value);

  Parts parts_;
  std::string retaining_;
  std::string rejecting_;  // in the move_all() that is under way
  bool closing_ = false;
};

}  // namespace ouro::kv
