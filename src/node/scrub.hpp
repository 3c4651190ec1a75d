// Reading all that is on disk over and over, slowly, so that rot is found while other replicas
// still have what it destroyed.
#pragma once

#include "base/lane.hpp"
#include "engine/db.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ouro::node {

/// Paces Db::scrub(): a small piece on `lane` when it is its turn, then a pause as long as the rate
/// asks for; a rest after each round. Damage goes to the log as an error, and into the databases'
/// Stats. For use on its loop only.
class Scrub {
 public:
  struct Source {
    std::string name;  ///< For the log.
    engine::Db& db;
  };

  /// Completes when so many bytes may be read: clients go first (kv/flow/governor.hpp).
  using Turn = std::function<Task<void>(std::size_t bytes)>;

  struct Parts {
    std::vector<Source> sources;
    Lane& lane;
    Loop& loop;
    Turn turn;
    std::size_t bytes_per_second = 0;  ///< At most; 0: never.
  };
  /// Borrows everything.
  explicit Scrub(Parts parts);

  void start();
  /// Ends the rest between rounds, so that the new source is read soon.
  void add(Source source);
  /// From the next piece on.
  void set_rate(std::size_t bytes_per_second);
  /// Waits for the piece that is being read.
  Task<void> close();

 private:
  Task<void> run();
  Task<void> round(Source& source);
  Task<void> pause(Duration time);

  Parts parts_;
  std::deque<Source> sources_;  // add() leaves references valid
  std::unique_ptr<Timer> timer_;
  Nursery nursery_;
  bool closing_ = false;
};

}  // namespace ouro::node
