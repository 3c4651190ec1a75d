// The admission, the survey and the retries of one page. For source files only.
#pragma once

#include "kv/scan/lister.hpp"
#include "kv/scan/page_parts.hpp"
#include "kv/scan/survey_round.hpp"

#include <memory>
#include <optional>

namespace ouro::kv {

/// A scan or query calls admit(), and then survey(), its reads and must_repeat() for each attempt.
/// Borrows the parts and the request.
class PageAttempts {
 public:
  /// `awaits_index`: a secondary index that is being built is worth a short wait.
  PageAttempts(const PageParts& parts, const List& request, bool awaits_index)
      : parts_(parts), request_(request), awaits_index_(awaits_index) {}

  /// Validates the request, and waits for a permit, which lasts as long as this object.
  Task<std::optional<Failure>> admit();
  /// Returns as soon as the replicas may be read, of `partition` or else of all arcs.
  Task<std::optional<Failure>> survey(std::shared_ptr<const cluster::View> view,
                                      std::optional<ring::Token> partition);
  /// What the attempt must go by.
  [[nodiscard]] const ReplicaSurvey& findings() const { return findings_; }
  /// Whether to discard the attempt's result, which is `failure` or else a page. A page must not be
  /// returned before this. `is_whole`: it is neither partial nor may it have missed a key.
  Task<bool> must_repeat(std::optional<FailureCode> failure, bool is_whole);

 private:
  /// What the current attempt knows of its survey.
  enum class Basis : std::uint8_t {
    settled,    ///< All that it will ever know.
    presumed,   ///< Nothing: it reads while the survey is under way, as if that were clear.
    straggler,  ///< All but the response of one slow node, which counts as silent.
  };

  void start_survey(std::optional<ring::Token> partition);
  Task<void> await_survey(bool may_skip_straggler);

  const PageParts& parts_;
  const List& request_;
  bool awaits_index_;
  LoopSemaphore::Permit permit_;
  Instant began_{};
  std::shared_ptr<const cluster::View> view_;  // of the survey; null: the next attempt takes one
  std::optional<SurveyRound> round_;
  ReplicaSurvey findings_;
  Basis basis_ = Basis::settled;
  bool has_spare_replica_ = true;  // so that reading all replicas can make up for a silent node
};

}  // namespace ouro::kv
