#include "api/data/kv_terms.hpp"

#include "api/http/text.hpp"
#include "kv/model/targets.hpp"
#include "kv/request.hpp"

#include <algorithm>

namespace ouro::api {
namespace {

constexpr unsigned timeout_ms_max = 60'000;

/// The quorum that a parameter names, or null.
std::optional<unsigned>* quorum_named(KvTerms& terms, std::string_view name) {
  if (name == "r") return &terms.r;
  if (name == "w") return &terms.w;
  if (name == "pr") return &terms.pr;
  if (name == "pw") return &terms.pw;
  return nullptr;
}

std::optional<Problem> read_quorum(std::optional<unsigned>& quorum, const std::string& name,
                                   const std::string& value, unsigned replicas) {
  quorum = parse_number(value);
  const unsigned least = name.size() == 1 ? 1 : 0;  // no primaries need answer, but somebody must
  if (quorum && *quorum >= least && *quorum <= replicas) return std::nullopt;
  return bad_parameter(name + " must be a number from " + std::to_string(least) + " to " +
                       std::to_string(replicas) + ", the number of replicas of this key");
}

/// Sets the quorums that were not named.
std::optional<Problem> apply_consistency(KvTerms& terms, const std::string& value,
                                         unsigned replicas) {
  unsigned count = replicas / 2 + 1;
  if (value == "one")
    count = 1;
  else if (value == "all")
    count = replicas;
  else if (value != "quorum" && value != "strict")
    return bad_parameter("consistency must be one, quorum, all or strict");
  if (value == "strict" && (terms.r.value_or(count) < count || terms.w.value_or(count) < count))
    return bad_parameter("consistency=strict requires a majority of the replicas, which is " +
                         std::to_string(count) + " here: omit r and w, or raise them");
  if (!terms.r) terms.r = count;
  if (!terms.w) terms.w = count;
  if (value != "strict") return std::nullopt;
  if (!terms.pr) terms.pr = count;
  if (!terms.pw) terms.pw = count;
  return std::nullopt;
}

std::optional<Problem> read_other(KvTerms& terms, const std::string& name,
                                  const std::string& value) {
  if (name == "timeout") return read_timeout(value, timeout_ms_max, terms.timeout);
  if (name == "durability") {
    terms.durability = durability_named(value);
    if (!terms.durability) return bad_parameter("durability must be disk, os or memory");
  } else if (name == "sloppy") {
    if (value != "true" && value != "false") return bad_parameter("sloppy must be true or false");
    terms.sloppy = value == "true";
  } else if (name == "scope") {
    terms.scope = cluster::scope_named(value);
    if (!terms.scope) return bad_parameter("scope must be local, global or each");
  }
  return std::nullopt;
}

}  // namespace

std::optional<Problem> read_flag(const std::string& name, const std::string& value, bool& flag) {
  flag = value == "1" || value == "true";
  if (flag || value == "0" || value == "false") return std::nullopt;
  return bad_parameter(name + " must be 0 or 1");
}

std::optional<Problem> read_timeout(const std::string& value, unsigned most, Duration& timeout) {
  const std::optional<unsigned> number = parse_number(value);
  if (!number || *number < 1 || *number > most)
    return bad_parameter("timeout must be a number of milliseconds from 1 to " +
                         std::to_string(most));
  timeout = std::chrono::milliseconds(*number);
  return std::nullopt;
}

Checked<KvTerms> read_terms(const std::vector<std::pair<std::string, std::string>>& query,
                            unsigned replicas) {
  KvTerms terms;
  const std::string* consistency = nullptr;
  for (const auto& [name, value] : query) {
    std::optional<Problem> problem;
    if (std::optional<unsigned>* const quorum = quorum_named(terms, name))
      problem = read_quorum(*quorum, name, value, replicas);
    else if (name == "consistency")
      consistency = &value;
    else
      problem = read_other(terms, name, value);
    if (problem) return *std::move(problem);
  }
  if (consistency != nullptr)
    if (auto problem = apply_consistency(terms, *consistency, replicas)) return *std::move(problem);
  return terms;
}

Checked<KvTerms> read_terms(const std::vector<std::pair<std::string, std::string>>& query,
                            const cluster::View& view, const cluster::BucketProperties& bucket,
                            NodeId self) {
  if (!view.has_regions()) return read_terms(query, replicas_in_scope(view, bucket, {}, self));
  KvTerms scoped;
  std::string_view level;
  for (const auto& [name, value] : query) {
    if (name == "consistency") level = value;
    if (auto problem = read_other(scoped, name, value)) return *std::move(problem);
  }
  Checked<KvTerms> terms = read_terms(query, replicas_in_scope(view, bucket, scoped.scope, self));
  if (!terms) {
    const bool is_bound = terms.error().detail.ends_with("replicas of this key");
    const std::string scope(cluster::name(scoped.scope.value_or(bucket.scope)));
    return is_bound ? bad_parameter(terms.error().detail + " with scope=" + scope) : terms.error();
  }
  if (level.empty() || level == "one") return terms;
  for (const std::string_view name : {"r", "w", "pr", "pw"}) {
    std::optional<unsigned>& quorum = *quorum_named(*terms, name);
    const auto names_it = [name](const auto& parameter) { return parameter.first == name; };
    if (quorum && std::ranges::none_of(query, names_it))
      quorum = level == "all" ? kv::all_of_each : kv::majority_of_each;
  }
  return terms;
}

unsigned replicas_in_scope(const cluster::View& view, const cluster::BucketProperties& bucket,
                           std::optional<cluster::Scope> scope, NodeId self) {
  if (!view.has_regions()) return std::min(bucket.n, static_cast<unsigned>(view.nodes().size()));
  std::size_t largest = 0;
  for (const auto list : view.quorum_lists(view.replicas(0, bucket.family()).reads,
                                           scope.value_or(bucket.scope), view.region_of(self)))
    largest = std::max(largest, list.size());
  return static_cast<unsigned>(largest);
}

std::optional<cluster::Durability> durability_named(std::string_view word) {
  if (word == "disk") return cluster::Durability::disk;
  if (word == "os") return cluster::Durability::os;
  if (word == "memory") return cluster::Durability::memory;
  return std::nullopt;
}

}  // namespace ouro::api
