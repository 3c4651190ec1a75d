// Deletes the rows and claims of dropped indexes (rule I3).
#pragma once

#include "strong/leader/term_context.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::strong {

/// It writes at the background rate, and deletes an index's state last, so a later leader resumes.
class IndexRemover {
 public:
  explicit IndexRemover(TermContext& term) : term_(term) {}

  void tick();

 private:
  void remove_next();
  void remove_from(RowKind kind, std::string start);

  TermContext& term_;
  std::vector<std::uint64_t> dropped_;  // those of this round; the last is being removed
  Instant start_at_{};                  // the maximum once the round has started
};

}  // namespace ouro::strong
