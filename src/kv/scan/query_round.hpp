// Decides which keys one round of an index query lists (rule I3). Pure.
#pragma once

#include "base/result.hpp"
#include "kv/scan/page.hpp"
#include "kv/scan/query_judge.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::kv {

/// Rows only nominate keys. A key is listed if the first matching position of its merged value lies
/// within the round. Borrows the judge.
class QueryRound {
 public:
  struct Match {
    std::string key;
    KeyVerdict verdict;
  };

  /// `range`: the positions for which all replicas have reported their rows.
  QueryRound(const QueryJudge& judge, PositionRange range)
      : judge_(judge), range_(std::move(range)) {}

  /// Tests a key. `records` were read with PageOrder::records. It may run on another thread, but
  /// not during stop_before(). Errors: those of decode_record() and QueryJudge::judge().
  Result<KeyVerdict> judge(std::string_view key, const std::vector<PageValue>& records) const;
  /// Counts `records` toward this turn of the event loop. False if they must be judged on a lane.
  bool charge_turn(const std::vector<PageValue>& records);
  void begin_turn() { turn_bytes_ = 0; }
  /// Takes the verdict of judge() or of a replica, at most once for each key.
  void add(std::string_view key, KeyVerdict verdict);

  /// Of the documents that match so far.
  std::size_t bytes() const { return bytes_; }

  /// Ends the round before the row at `position`, as if a replica had stopped there.
  void stop_before(const std::string& position);
  /// The matches in the order of the query.
  std::vector<Match> finish();
  /// Where the next round starts or, in reverse, ends.
  const std::string& horizon() const { return judge_.query.reverse ? range_.start : range_.end; }

 private:
  const QueryJudge& judge_;
  PositionRange range_;
  std::vector<Match> matches_;
  std::size_t bytes_ = 0;
  std::size_t turn_bytes_ = 0;
};

}  // namespace ouro::kv
