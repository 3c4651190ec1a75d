// Random changes of roles and tokens in a simulated cluster, with a check of every decision.
#pragma once

#include "tests/node/sim_transport.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// The token that the nodes must enroll.
std::string sim_admin_token();

/// Issues and revokes tokens, changes roles and reads keys, through random nodes. A node must
/// decide by every change that was acknowledged without naming it as pending.
class AccessWorkload {
 public:
  /// `staleness` is the nodes' AccessSettings::max_staleness.
  AccessWorkload(SimCluster& cluster, std::uint64_t seed, Duration staleness = {})
      : cluster_(cluster), transport_(cluster), random_(seed), staleness_(staleness) {}

  /// One operation. Steps must not overlap.
  Task<void> step();
  /// Issues a token with a TTL of an hour, while all clocks are right. A wrong clock may hide it
  /// later, but it must work when they are right again, as a value would.
  Task<void> issue_expiring();
  /// After healing: every node decides, and all agree. Returns what is wrong or was before.
  std::vector<std::string> verify();

  /// How often nodes decided 401, 403 and, as 200, to serve.
  const std::map<unsigned, unsigned>& decisions() const { return decisions_; }

 private:
  using Prefixes = std::set<std::string>;
  struct Token {
    std::string text, user;
    bool expires = false;
    bool doubtful = false;  // a revocation was sent
    std::optional<Instant> revoked_at{};
    std::set<NodeId> revoked_on{};
  };
  struct User {
    bool exists = false;
    std::vector<Prefixes> acknowledged;    // the versions of its role, in order
    std::set<Prefixes> in_doubt;           // may be committed at any later time
    std::map<NodeId, std::size_t> oldest;  // by machine: the first version that it may still use
  };

  Task<consistency::RestResponse> send(NodeId at, std::string token,
                                       consistency::RestRequest request);
  Task<consistency::RestResponse> administer(NodeId at, std::string method, std::string target,
                                             std::string body);
  Task<void> issue(NodeId at, std::string user, bool expires = false);
  Task<void> revoke(NodeId at, Token& token);
  Task<void> change_role(NodeId at, std::string name);
  /// Returns the decision, or 0 if the node made none.
  Task<unsigned> probe(NodeId at, const Token& token, std::string key);
  Task<void> compare_nodes();
  bool is_possible(NodeId at, const Token& token, const std::string& key, bool served);
  /// The machines that have applied the change which `at` acknowledged with `response`.
  std::set<NodeId> applied_on(NodeId at, const consistency::RestResponse& response);
  std::string prefix() { return {static_cast<char>('a' + random_.below(3))}; }

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  Duration staleness_;
  std::deque<Token> tokens_;
  std::map<std::string, User> users_;
  std::map<unsigned, unsigned> decisions_;
  std::vector<std::string> wrong_;
};

}  // namespace ouro::node
