// Tells when the work that began before some moment has ended, while new work keeps beginning.
#pragma once

#include <memory>
#include <utility>

namespace ouro {

/// For one thread. Tokens and marks may go to any thread, and may outlive it.
class WorkTracker {
 public:
  using Token = std::shared_ptr<const void>;
  using Mark = std::weak_ptr<const void>;

  /// The work keeps it until it ends.
  Token token() const { return current_; }
  /// Expires once all earlier tokens are gone.
  Mark mark() {
    current_->next = std::make_shared<Generation>();
    return std::exchange(current_, current_->next);
  }

 private:
  struct Generation {
    std::shared_ptr<Generation> next;  // so that later marks wait for this one too
  };
  std::shared_ptr<Generation> current_ = std::make_shared<Generation>();
};

}  // namespace ouro
