// The order in which an update by query tries its candidates. Pure.
#pragma once

#include "kv/model/index/query.hpp"
#include "strong/index_requests.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace ouro::api {

/// A candidate is first *open*, and then either *ready* to be tried, or *skipped* because another
/// update has reserved it.
class UpdateCandidates {
 public:
  /// Adds a page of the query.
  void add(std::vector<kv::QueryMatch> matches);

  [[nodiscard]] std::size_t open() const { return open_.size(); }
  [[nodiscard]] std::size_t skipped() const { return skipped_.size(); }
  [[nodiscard]] bool has_ready() const { return !ready_.empty(); }
  [[nodiscard]] bool empty() const { return open_.empty() && ready_.empty() && skipped_.empty(); }

  /// Asks for `count` of the open candidates.
  [[nodiscard]] strong::Reserve proposal(std::size_t count) const;
  /// Takes the response to proposal(count).
  void accept(const strong::Reserved& reserved, std::size_t count);
  // These make candidates ready without a reservation.
  void admit_open() { admit(open_); }
  void admit_skipped() { admit(skipped_); }

  /// These require has_ready().
  [[nodiscard]] const std::string& next_key() const { return ready_.front().key; }
  void pop() { ready_.pop_front(); }

  /// The reservations of the candidates that are still ready.
  [[nodiscard]] std::vector<std::uint64_t> unused() const;

 private:
  struct Candidate {
    std::string key{};
    std::uint64_t id = 0;  // as in strong::Reserve
    bool reserved = false;
  };

  void admit(std::deque<Candidate>& from);

  std::deque<Candidate> open_, ready_, skipped_;
};

}  // namespace ouro::api
