// The second phase of two-phase commit, at home: delivers decisions and then forgets them.
#pragma once

#include "strong/leader/term_context.hpp"

#include <map>
#include <vector>

namespace ouro::strong {

class Delivery {
 public:
  explicit Delivery(TermContext& term) : term_(term) {}

  /// Takes over a decision that is logged with `ticket`, or by an earlier term if that is 0.
  /// Retains its pass until it is delivered.
  void add(DecisionRow decision, Ticket ticket, WritePause::Pass pass);
  /// Null if the attempt has no decision, or all shards have logged it.
  const DecisionRow* find(const UniqueId& attempt) const;

  /// Sends again what has failed.
  void tick();

 private:
  struct Undelivered {
    DecisionRow decision;
    std::size_t unacknowledged = 0;
    WritePause::Pass pass = 0;
    std::vector<std::size_t> failed{};  // indexes of parts
  };

  void send(const Undelivered& undelivered, std::size_t part);
  void delivered(const UniqueId& attempt, std::size_t part, bool acknowledged);

  TermContext& term_;
  std::map<UniqueId, Undelivered> decisions_;
};

}  // namespace ouro::strong
