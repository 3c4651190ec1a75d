#include "tests/node/write_ledger.hpp"

#include "kv/model/placed.hpp"
#include "kv/model/types/member_key.hpp"
#include "sim/run.hpp"
#include "tests/node/typed_buckets.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration ledger_timeout = std::chrono::seconds(1);
constexpr WallTime ledger_second = 1'000'000;

template <class Answer>
std::optional<Answer> await_answer(SimCluster& cluster,
                                   Task<std::optional<kv::Outcome<Answer>>> request) {
  const auto outcome =
      sim::run(cluster.scheduler(), sim::outside, std::move(request), 5 * ledger_timeout);
  if (!outcome || !*outcome || !**outcome) return std::nullopt;
  return ***outcome;
}

}  // namespace

std::uint64_t WriteLedger::founding_of(NodeId machine) {
  return cluster_.state(machine)->founding_id;
}

kv::KeyName WriteLedger::name_of(const Entry& entry) {
  if (entry.type == cluster::BucketType::value) return {"ledger", entry.key};
  const bool is_member = entry.type == cluster::BucketType::set;
  return {typed_bucket(entry.type), is_member ? kv::member_key(entry.key, "m") : entry.key};
}

std::string WriteLedger::value_of(const Entry& entry) {
  if (entry.type == cluster::BucketType::document) return R"({"key":")" + entry.key + "\"}";
  if (entry.type == cluster::BucketType::counter) return "7";
  return entry.type == cluster::BucketType::set ? "" : entry.key;
}

kv::Put WriteLedger::request_of(const Entry& entry) {
  kv::Put put{name_of(entry), SharedBytes(value_of(entry)), "text/plain", {}, {}, Instant()};
  if (entry.type == cluster::BucketType::document) put.update = kv::Update::patch;
  if (entry.type == cluster::BucketType::counter) put.update = kv::Update::add;
  if (entry.type == cluster::BucketType::set) put.update = kv::Update::member;
  put.ttl_seconds = entry.ttl_seconds;
  if (entry.idempotent) put.terms.idempotency_key = entry.key;
  put.terms.scope = entry.scope.scope;
  return put;
}

WriteLedger::Expected WriteLedger::expected_of(const Entry& entry, WallTime began) {
  if (entry.expected != Expected::present || entry.ttl_seconds == 0) return entry.expected;
  const WallTime ttl = entry.ttl_seconds * ledger_second;
  if (cluster_.clock().wall() + ledger_second < entry.sent + ttl) return Expected::present;
  return began > entry.acknowledged + ttl + ledger_second ? Expected::absent : Expected::either;
}

bool WriteLedger::operate(NodeId machine) {
  if (entries_.empty() || random_.one_in(2)) return write(machine);
  Entry& entry = entries_[random_.below(entries_.size())];
  if (entry.founding != founding_of(machine)) return write(machine);
  if (entry.expected == Expected::present && !random_.one_in(3)) return remove(machine, entry);
  // Only a write that every replica has seen is sure to be recognized by any coordinator.
  const bool recognized =
      entry.idempotent && entry.replicated && entry.expected != Expected::either;
  return recognized ? retry(machine, entry) : write(machine);
}

bool WriteLedger::write(NodeId machine) {
  const bool acknowledged = write(machine, cluster::BucketType::value);
  const cluster::BucketType type = merging_types.at(random_.below(merging_types.size()));
  if (cluster_.running(machine) && knows_typed_bucket(cluster_, machine, type))
    write(machine, type);
  return acknowledged;
}

bool WriteLedger::write(NodeId machine, cluster::BucketType type) {
  constexpr std::array<std::uint64_t, 6> ttls{0, 0, 0, 5, 30, 3600};
  Entry entry{key_prefix_ + std::to_string(next_key_++), {}, founding_of(machine)};
  entry.ttl_seconds = ttls[random_.below(ttls.size())];
  entry.idempotent = random_.one_in(2);
  entry.type = type;
  entry.scope = draw_scope(cluster_, machine, random_);
  entry.sent = cluster_.clock().wall();
  const auto written =
      await_answer(cluster_, cluster_.put(machine, request_of(entry), ledger_timeout));
  if (!written) return false;
  entry.acknowledged = cluster_.clock().wall();
  entry.context = written->context;
  entry.copies = written->primaries;
  entries_.push_back(std::move(entry));
  return true;
}

bool WriteLedger::retry(NodeId machine, const Entry& entry) {
  return await_answer(cluster_, cluster_.put(machine, request_of(entry), ledger_timeout))
      .has_value();
}

bool WriteLedger::remove(NodeId machine, Entry& entry) {
  std::optional<std::string> context;
  if (entry.type == cluster::BucketType::value) context = entry.context;
  entry.scope = draw_scope(cluster_, machine, random_);
  const kv::Remove request{name_of(entry), context, {}, {}, {.scope = entry.scope.scope}};
  const auto removed = await_answer(cluster_, cluster_.remove(machine, request, ledger_timeout));
  // A delete without a context removes only what it finds.
  const bool certain =
      removed && (context || (entry.replicated && entry.scope.had_majority(*removed)));
  entry.expected = certain ? Expected::absent : Expected::either;
  entry.put_copies.reset();
  if (removed && !removed->existed && !entry.replicated) entry.put_copies = entry.copies;
  entry.copies = removed ? removed->primaries : 0;
  entry.replicated = false;
  return removed.has_value();
}

void WriteLedger::mark_replicated() {
  for (Entry& entry : entries_) entry.replicated = true;
}

void WriteLedger::lose_disks(const std::set<NodeId>& nodes,
                             const std::shared_ptr<const cluster::View>& view) {
  for (Entry& entry : entries_) {
    const auto replicas = kv::place(view, name_of(entry)).replicas.reads;
    const auto lost = static_cast<std::size_t>(
        std::ranges::count_if(replicas, [&](NodeId node) { return nodes.contains(node); }));
    const std::size_t copies = entry.replicated ? replicas.size() : entry.copies;
    // Too few primaries leave the rest to hints, which any of the lost nodes may have held.
    if (copies <= lost) entry.expected = Expected::either;
    if (!entry.replicated && entry.put_copies && *entry.put_copies <= lost)
      entry.idempotent = false;
  }
}

void WriteLedger::lose_region(const std::string& region,
                              const std::shared_ptr<const cluster::View>& view) {
  const auto is_lost = [&](NodeId node) {
    return view->region_name(view->region_of(node)) == region;
  };
  for (Entry& entry : entries_) {
    const auto replicas = kv::place(view, name_of(entry)).replicas.reads;
    const auto lost = static_cast<std::size_t>(std::ranges::count_if(replicas, is_lost));
    const auto serving = view->serving(replicas, view->region_named(entry.scope.origin).value());
    bool survives = lost < replicas.size();
    if (!entry.replicated && entry.scope.scope == cluster::Scope::local)
      survives = !is_lost(serving.front());
    if (!entry.replicated && entry.scope.scope == cluster::Scope::global)
      survives = lost <= replicas.size() / 2;  // a hint is in the region of its replica
    if (!survives) entry.expected = Expected::either;
    if (!entry.replicated && entry.put_copies) entry.idempotent = false;
  }
}

std::vector<std::string> WriteLedger::verify(NodeId machine, unsigned r) {
  std::vector<std::string> problems;
  const std::uint64_t founding = founding_of(machine);
  const std::string through = " (through machine " + std::to_string(to_integer(machine)) + ")";
  for (const Entry& entry : entries_) {
    if (entry.founding != founding || entry.expected == Expected::either) continue;
    const WallTime began = cluster_.clock().wall();
    const auto found =
        await_answer(cluster_, cluster_.get(machine, name_of(entry), r, ledger_timeout));
    const Expected expected = expected_of(entry, began);
    ++checked_;
    if (!found)
      problems.push_back(entry.key + " cannot be read" + through);
    else if (expected == Expected::absent && !found->values.empty())
      problems.push_back(entry.key + " was deleted or has expired, and is back" + through);
    else if (expected == Expected::present &&
             (found->values.size() != 1 || found->values[0].value.view() != value_of(entry)))
      problems.push_back(entry.key + " had a copy and is lost" + through);
  }
  return problems;
}

}  // namespace ouro::node
