// One founder's part in the founding protocol: it is both acceptor and proposer.
#pragma once

#include "node/bootstrap/founding_record.hpp"
#include "node/bootstrap/founding_rules.hpp"
#include "node/bootstrap/prober.hpp"

#include <cstdint>
#include <vector>

namespace ouro::node {

/// For use on the control loop only.
class FoundingVoter {
 public:
  /// All of these outlive the voter.
  struct Parts {
    engine::Db& meta;
    FoundingRecord& record;  ///< As it is in `meta`.
    Prober& prober;
    Random& random;
    const NodeConfig& config;
  };
  explicit FoundingVoter(Parts parts) : parts_(parts) {}

  /// Votes on a request, durably. Errors: the engine's.
  Result<Vote> vote(const BallotRequest& request);

  /// Runs one ballot among this node and the peers of `step`. Returns true if a value was chosen:
  /// it is then the record's accepted value. Errors: those of make_founding() and vote().
  Task<Result<bool>> propose(NodeDescription self, FoundingStep step);

 private:
  struct Grant {
    PeerReport peer;
    Vote vote;
  };
  Task<std::vector<Grant>> request_votes(std::vector<PeerReport> peers, BallotRequest request);

  Parts parts_;
  std::uint64_t highest_round_ = 0;  // that a peer has promised
};

}  // namespace ouro::node
