#include "tests/node/access_workload.hpp"

#include "runtime/coroutine.hpp"
#include "security/token.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

/// The text after `opening`, up to the character `closing`.
std::string enclosed_text(const std::string& text, const std::string& opening, char closing) {
  const std::size_t begin = text.find(opening) + opening.size();
  return text.substr(begin, text.find(closing, begin) - begin);
}

/// 401, 403, 200 for a request that was let through, or 0.
unsigned access_decision(const consistency::RestResponse& response) {
  if (response.status == 401 || response.status == 403) return response.status;
  const bool refused =
      response.body.contains("auth_unavailable") || response.body.contains("overloaded");
  return response.status == 0 || refused ? 0 : 200;
}

bool was_acknowledged(const consistency::RestResponse& response) {
  return response.status == 200 || response.status == 201;
}

std::string token_id_of(const std::string& token) {
  return std::string(security::parse_token(token)->id);
}

}  // namespace

std::string sim_admin_token() {
  SeededRandom random(99);
  return security::generate_token(random);
}

Task<consistency::RestResponse> AccessWorkload::send(NodeId at, std::string token,
                                                     consistency::RestRequest request) {
  request.fields.emplace_back("Authorization", "Bearer " + token);
  return transport_.send(to_integer(at) - 1, std::move(request));
}

Task<consistency::RestResponse> AccessWorkload::administer(NodeId at, std::string method,
                                                           std::string target, std::string body) {
  return send(at, sim_admin_token(), {std::move(method), "/v1/auth/" + target, std::move(body)});
}

Task<void> AccessWorkload::step() {
  const NodeId at = cluster_.nodes()[random_.below(cluster_.nodes().size())];
  const std::uint64_t choice = tokens_.empty() ? 0 : random_.below(12);
  if (choice == 0) {
    const std::string user = random_.one_in(2) ? "u" : "v";
    co_await issue(at, user);
    co_return;
  }
  const std::size_t newest = std::min<std::size_t>(tokens_.size(), 4);
  Token& token = tokens_[tokens_.size() - 1 - random_.below(newest)];
  if (choice == 1) co_await revoke(at, token);
  if (choice == 2) co_await change_role(at, token.user);
  if (choice > 2) static_cast<void>(co_await probe(at, token, prefix()));
}

Task<void> AccessWorkload::issue_expiring() {
  return issue(cluster_.nodes()[random_.below(cluster_.nodes().size())], "u", true);
}

Task<void> AccessWorkload::issue(NodeId at, std::string user, bool expires) {
  if (!users_[user].exists) {
    co_await change_role(at, user);
    const std::string roles = R"({"roles":[")" + user + R"("]})";
    const auto created = co_await administer(at, "PUT", "users/" + user, roles);
    if (!was_acknowledged(created)) co_return;
    users_[user].exists = true;
  }
  const std::string wish = R"({"user":")" + user + (expires ? R"(","ttl":3600})" : R"("})");
  const auto issued = co_await administer(at, "POST", "tokens", wish);
  if (!was_acknowledged(issued)) co_return;
  tokens_.push_back({enclosed_text(issued.body, R"("token":")", '"'), user, expires});
  const std::vector<NodeId> machines = cluster_.nodes();
  for (const NodeId machine : machines)
    static_cast<void>(co_await probe(machine, tokens_.back(), prefix()));
}

Task<void> AccessWorkload::revoke(NodeId at, Token& token) {
  token.doubtful = true;
  const auto revoked = co_await administer(at, "DELETE", "tokens/" + token_id_of(token.text), "");
  if (!was_acknowledged(revoked)) co_return;
  token.revoked_at = cluster_.clock().now();
  token.revoked_on = applied_on(at, revoked);
}

Task<void> AccessWorkload::change_role(NodeId at, std::string name) {
  const Prefixes prefixes{prefix(), prefix()};
  std::string role = R"({"grants":[)";
  for (const std::string& each : prefixes)
    role += fmt::format(R"({{"bucket":"b","prefix":"{}","verbs":["read"]}},)", each);
  role.back() = ']';
  role += '}';
  const auto changed = co_await administer(at, "PUT", "roles/" + name, role);
  User& user = users_[name];
  if (!was_acknowledged(changed)) {
    if (changed.delivered) user.in_doubt.insert(prefixes);
    co_return;
  }
  for (const NodeId machine : applied_on(at, changed))
    user.oldest[machine] = user.acknowledged.size();
  user.acknowledged.push_back(prefixes);
}

std::set<NodeId> AccessWorkload::applied_on(NodeId at, const consistency::RestResponse& response) {
  std::set<NodeId> machines;
  if (!cluster_.running(at) || !cluster_.ready(at)) return machines;
  const std::string pending = enclosed_text(response.body, R"("pending":[)", ']');
  const std::shared_ptr<const cluster::State> state = cluster_.state(at);
  for (const auto& [id, member] : state->members)
    if (!member.lost && !pending.contains('"' + member.name + '"'))
      machines.insert(static_cast<NodeId>(std::stoul(member.host.substr(1))));
  return machines;
}

bool AccessWorkload::is_possible(NodeId at, const Token& token, const std::string& key,
                                 bool served) {
  User& user = users_[token.user];
  const auto explains = [&](const Prefixes& prefixes) { return prefixes.contains(key) == served; };
  const auto oldest = user.acknowledged.begin() + static_cast<std::ptrdiff_t>(user.oldest[at]);
  return std::any_of(oldest, user.acknowledged.end(), explains) ||
         std::ranges::any_of(user.in_doubt, explains);
}

Task<unsigned> AccessWorkload::probe(NodeId at, const Token& token, std::string key) {
  const Instant began = cluster_.clock().now();
  consistency::RestRequest request("GET", "/v1/kv/b/" + key + "?r=1&timeout=200");
  const auto response = co_await send(at, token.text, std::move(request));
  const unsigned decision = access_decision(response);
  if (decision == 0) co_return 0;
  ++decisions_[decision];
  const bool beyond_bound =
      token.revoked_at && staleness_ != Duration() && began > *token.revoked_at + staleness_;
  const bool revoked = token.revoked_on.contains(at) || beyond_bound;
  const bool right = decision == 401 ? token.doubtful || token.expires
                                     : !revoked && is_possible(at, token, key, decision == 200);
  if (!right)
    wrong_.push_back(fmt::format("machine {} decided {} on key {} for the {} token {} at {} ms",
                                 to_integer(at), decision, key, revoked ? "revoked" : "valid",
                                 token_id_of(token.text), cluster_.clock().wall() / 1000));
  co_return decision;
}

Task<void> AccessWorkload::compare_nodes() {
  const std::vector<NodeId> machines = cluster_.serving();
  for (const Token& token : tokens_) {
    for (const char* const key : {"a", "b", "c"}) {
      std::set<unsigned> decisions;
      for (const NodeId machine : machines) {
        const unsigned decision = co_await probe(machine, token, key);
        decisions.insert(decision);
      }
      if (token.revoked_at) decisions.insert(401);
      if (decisions.size() != 1 || decisions.contains(0) ||
          (decisions.contains(401) && !token.doubtful))
        wrong_.push_back("after healing, the nodes do not all decide correctly on token " +
                         token_id_of(token.text));
    }
  }
}

std::vector<std::string> AccessWorkload::verify() {
  transport_.complete(compare_nodes());
  return wrong_;
}

}  // namespace ouro::node
