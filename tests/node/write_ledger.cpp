#include "tests/node/write_ledger.hpp"

#include "kv/model/placed.hpp"
#include "sim/run.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration ledger_timeout = std::chrono::seconds(1);

kv::KeyName ledger_key(const std::string& key) { return {"ledger", key}; }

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

bool WriteLedger::operate(NodeId machine) {
  if (entries_.empty() || !random_.one_in(3)) return write(machine);
  Entry& entry = entries_[random_.below(entries_.size())];
  const bool removable =
      entry.expected == Expected::present && entry.founding == founding_of(machine);
  return removable ? remove(machine, entry) : write(machine);
}

bool WriteLedger::write(NodeId machine) {
  const std::uint64_t founding = founding_of(machine);
  const std::string key = "k" + std::to_string(next_key_++);
  const auto written = await_answer(
      cluster_, cluster_.put(machine, ledger_key(key), key, std::nullopt, ledger_timeout));
  if (!written) return false;
  entries_.push_back({key, written->context, founding, Expected::present, written->primaries});
  return true;
}

bool WriteLedger::remove(NodeId machine, Entry& entry) {
  const auto removed = await_answer(
      cluster_, cluster_.remove(machine, ledger_key(entry.key), entry.context, ledger_timeout));
  entry.expected = removed ? Expected::absent : Expected::either;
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
    const auto replicas = kv::place(view, ledger_key(entry.key)).replicas.reads;
    const auto lost = static_cast<std::size_t>(
        std::ranges::count_if(replicas, [&](NodeId node) { return nodes.contains(node); }));
    const std::size_t copies = entry.replicated ? replicas.size() : entry.copies;
    // Too few primaries leave the rest to hints, which any of the lost nodes may have held.
    if (copies <= lost) entry.expected = Expected::either;
  }
}

std::vector<std::string> WriteLedger::verify(NodeId machine, unsigned r) {
  std::vector<std::string> problems;
  const std::uint64_t founding = founding_of(machine);
  const std::string through = " (through machine " + std::to_string(to_integer(machine)) + ")";
  for (const Entry& entry : entries_) {
    if (entry.founding != founding || entry.expected == Expected::either) continue;
    const auto found =
        await_answer(cluster_, cluster_.get(machine, ledger_key(entry.key), r, ledger_timeout));
    ++checked_;
    if (!found)
      problems.push_back(entry.key + " cannot be read" + through);
    else if (entry.expected == Expected::absent && !found->values.empty())
      problems.push_back(entry.key + " was deleted and is back" + through);
    else if (entry.expected == Expected::present &&
             (found->values.size() != 1 || found->values[0].value.view() != entry.key))
      problems.push_back(entry.key + " had a copy and is lost" + through);
  }
  return problems;
}

}  // namespace ouro::node
