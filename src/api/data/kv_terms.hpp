// Which promises does a client want beyond what its bucket gives?
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/view.hpp"
#include "runtime/clock.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {

/// The parameters of a request for keys. What is absent is as the bucket says.
struct KvTerms {
  std::optional<unsigned> r, w, pr, pw;
  std::optional<cluster::Durability> durability;
  std::optional<bool> sloppy;
  Duration timeout = std::chrono::seconds(5);
  std::optional<cluster::Scope> scope;
};

/// `replicas` is how many the bucket's keys have: it bounds the quorums, and gives consistency its
/// numbers (one, quorum and all count any holder, strict counts primaries). A quorum that is named
/// wins over consistency. Parameters of other names are left to others. Problem: bad_parameter.
Checked<KvTerms> read_terms(const std::vector<std::pair<std::string, std::string>>& query,
                            unsigned replicas);

/// The same for a request that node `self` has received. With regions, the bound is
/// replicas_in_scope(), and a consistency level above `one` gives kv::majority_of_each or
/// kv::all_of_each to the quorums that the query does not name.
Checked<KvTerms> read_terms(const std::vector<std::pair<std::string, std::string>>& query,
                            const cluster::View& view, const cluster::BucketProperties& bucket,
                            NodeId self);

/// The size of the largest list in which the quorums of a request to node `self` count.
unsigned replicas_in_scope(const cluster::View& view, const cluster::BucketProperties& bucket,
                           std::optional<cluster::Scope> scope, NodeId self);

/// A parameter that is 0 or 1, or false or true.
std::optional<Problem> read_flag(const std::string& name, const std::string& value, bool& flag);

/// The parameter `timeout`, in milliseconds from 1 to `most`.
std::optional<Problem> read_timeout(const std::string& value, unsigned most, Duration& timeout);

/// "disk", "os" and "memory"; nothing for another word.
std::optional<cluster::Durability> durability_named(std::string_view word);

}  // namespace ouro::api
