#include "node/bootstrap/founding_voter.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::node {

Result<Vote> FoundingVoter::vote(const BallotRequest& request) {
  FoundingRecord next = parts_.record;
  Vote vote = cast_vote(next, request);
  if (!vote.granted) return vote;
  if (const Status written = write_founding_record(parts_.meta, next); !written)
    return written.error();
  parts_.record = std::move(next);
  return vote;
}

Task<std::vector<FoundingVoter::Grant>> FoundingVoter::request_votes(std::vector<PeerReport> peers,
                                                                     BallotRequest request) {
  std::vector<Prober::Query> queries;
  for (const PeerReport& peer : peers) {
    request.acceptor = peer.peer.registration.instance;
    queries.push_back({peer.place, encode_ballot(request)});
  }
  const auto responses = co_await parts_.prober.send(std::move(queries), stranger_time_max);
  std::vector<Grant> grants;
  for (std::size_t i = 0; i < peers.size(); ++i) {
    const std::optional<Message>& response = responses[i];
    if (!response) continue;
    Result<Vote> vote = decode_vote(*response);
    if (!vote) continue;
    highest_round_ = std::max(highest_round_, vote->promised.round);
    if (vote->granted) grants.push_back({std::move(peers[i]), std::move(*vote)});
  }
  co_return grants;
}

Task<Result<bool>> FoundingVoter::propose(NodeDescription self, FoundingStep step) {
  BallotRequest request;
  request.acceptor = parts_.record.instance;
  request.settings_hash = parts_.record.settings_hash;
  request.ballot.round = std::max(highest_round_, parts_.record.promised.round) + 1;
  request.ballot.proposer = self.registration.run;
  Result<Vote> latest = vote(request);
  if (!latest) co_return latest.error();
  std::vector<Grant> promises = co_await request_votes(std::move(step.peers), request);
  if (!latest->granted || promises.size() + 1 < step.quorum) co_return false;

  std::vector<NodeDescription> present{std::move(self)};
  std::vector<PeerReport> acceptors;
  for (Grant& promise : promises) {
    if (promise.vote.accepted_in > latest->accepted_in) latest = std::move(promise.vote);
    present.push_back(promise.peer.peer);
    acceptors.push_back(std::move(promise.peer));
  }
  // An accepted value may have been chosen, and its cluster may be running.
  request.value = latest->accepted;
  if (!request.value) {
    auto fresh = make_founding(parts_.config, std::move(present), parts_.random);
    if (!fresh) co_return fresh.error();
    request.value = std::move(*fresh);
  }
  if (!acceptors.empty() && encode_ballot(request).meta.size() > stranger_meta_max)
    co_return Error{
        ErrorCode::invalid_argument,
        "the list of initial members is too long: bootstrap the cluster with fewer nodes and "
        "let the others join"};
  const Result<Vote> own = vote(request);
  if (!own) co_return own.error();
  if (!own->granted) co_return false;
  const std::vector<Grant> accepts = co_await request_votes(std::move(acceptors), request);
  co_return accepts.size() + 1 >= step.quorum;
}

}  // namespace ouro::node
