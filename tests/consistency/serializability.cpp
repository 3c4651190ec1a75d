#include "tests/consistency/serializability.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ouro::consistency {
namespace {

using Anomaly = std::optional<std::string>;
using Elements = std::vector<std::uint64_t>;

/// Nodes are the transactions, followed by points in time that carry the real-time order.
class DependencyGraph {
 public:
  explicit DependencyGraph(std::size_t transactions)
      : transactions_(transactions), edges_(transactions) {}

  std::size_t add_time_point() {
    edges_.emplace_back();
    return edges_.size() - 1;
  }
  void add(std::size_t from, std::size_t to, const char* kind) {
    if (from != to) edges_[from].push_back({to, kind});
  }

  Anomaly find_cycle() const {
    enum class Mark : std::uint8_t { unvisited, on_path, done };
    std::vector<Mark> marks(edges_.size(), Mark::unvisited);
    for (std::size_t root = 0; root < edges_.size(); ++root) {
      if (marks[root] != Mark::unvisited) continue;
      Path path{{root, 0}};
      while (!path.empty()) {
        auto& [node, followed] = path.back();
        marks[node] = Mark::on_path;
        if (followed == edges_[node].size()) {
          marks[node] = Mark::done;
          path.pop_back();
          continue;
        }
        const std::size_t next = edges_[node][followed++].to;
        if (marks[next] == Mark::on_path) return cycle_text(path, next);
        if (marks[next] == Mark::unvisited) path.emplace_back(next, 0);
      }
    }
    return std::nullopt;
  }

 private:
  struct Edge {
    std::size_t to;
    const char* kind;
  };
  using Path = std::vector<std::pair<std::size_t, std::size_t>>;  // node, edges followed

  std::string cycle_text(const Path& path, std::size_t first) const {
    std::string text = "cycle:";
    bool inside = false;
    for (const auto& [node, followed] : path) {
      inside = inside || node == first;
      if (!inside || node >= transactions_) continue;
      text.append(" T").append(std::to_string(node)).append(" -");
      text.append(edges_[node][followed - 1].kind).append("->");
    }
    return text;
  }

  std::size_t transactions_;
  std::vector<std::vector<Edge>> edges_;
};

class AppendAnalysis {
 public:
  explicit AppendAnalysis(const std::vector<ListTransaction>& history)
      : history_(history), graph_(history.size()) {}

  Anomaly run() {
    for (std::size_t t = 0; t < history_.size(); ++t)
      for (const ListOperation& operation : history_[t].operations)
        if (operation.appended) keys_[operation.key].writers[*operation.appended] = t;
    for (std::size_t t = 0; t < history_.size(); ++t)
      if (Anomaly anomaly = merge_reads(t)) return anomaly;
    for (const auto& [key, versions] : keys_)
      if (Anomaly anomaly = check_elements(key, versions)) return anomaly;
    for (auto& [key, versions] : keys_) order_writes(versions);
    for (const std::size_t t : committed_)
      if (Anomaly anomaly = order_reads(t)) return anomaly;
    order_in_time();
    return graph_.find_cycle();
  }

 private:
  struct Versions {
    std::map<std::uint64_t, std::size_t> writers;  // element -> transaction
    Elements longest;                              // the longest list that was read
    std::set<std::size_t> later_writers;           // committed an element that nobody read
  };

  static std::string at(std::size_t transaction, std::uint32_t key) {
    return " in T" + std::to_string(transaction) + ", key " + std::to_string(key);
  }

  Anomaly merge_reads(std::size_t t) {
    if (history_[t].outcome != Outcome::applied) return std::nullopt;
    committed_.insert(t);
    for (const ListOperation& operation : history_[t].operations) {
      if (operation.appended) continue;
      Elements& longest = keys_[operation.key].longest;
      const auto [mine, theirs] = std::ranges::mismatch(operation.read, longest);
      if (mine == operation.read.end()) continue;
      if (theirs != longest.end()) return "incompatible order" + at(t, operation.key);
      longest = operation.read;
    }
    return std::nullopt;
  }

  Anomaly check_elements(std::uint32_t key, const Versions& versions) {
    std::set<std::uint64_t> seen;
    std::map<std::size_t, Elements> by_writer;
    for (const std::uint64_t element : versions.longest) {
      const auto writer = versions.writers.find(element);
      if (writer == versions.writers.end())
        return "unknown element " + std::to_string(element) + " in key " + std::to_string(key);
      if (!seen.insert(element).second) return "duplicate element" + at(writer->second, key);
      if (history_[writer->second].outcome == Outcome::rejected)
        return "aborted read of an append" + at(writer->second, key);
      committed_.insert(writer->second);
      by_writer[writer->second].push_back(element);
    }
    for (const auto& [t, elements] : by_writer)
      if (std::ranges::mismatch(elements, appends_of(t, key)).in1 != elements.end())
        return "internal: appends are reordered or missing" + at(t, key);
    return std::nullopt;
  }

  Elements appends_of(std::size_t t, std::uint32_t key) const {
    Elements elements;
    for (const ListOperation& operation : history_[t].operations)
      if (operation.key == key && operation.appended) elements.push_back(*operation.appended);
    return elements;
  }

  void order_writes(Versions& versions) {
    const Elements& order = versions.longest;
    for (std::size_t i = 1; i < order.size(); ++i)
      graph_.add(versions.writers.at(order[i - 1]), versions.writers.at(order[i]), "ww");
    const std::set<std::uint64_t> seen(order.begin(), order.end());
    for (const auto& [element, t] : versions.writers) {
      if (seen.contains(element) || !committed_.contains(t)) continue;
      versions.later_writers.insert(t);
      if (!order.empty()) graph_.add(versions.writers.at(order.back()), t, "ww");
    }
  }

  Anomaly order_reads(std::size_t t) {
    if (history_[t].outcome != Outcome::applied) return std::nullopt;
    std::map<std::uint32_t, Elements> appended;
    for (const ListOperation& operation : history_[t].operations) {
      Elements& own = appended[operation.key];
      if (operation.appended) {
        own.push_back(*operation.appended);
        continue;
      }
      const Elements& read = operation.read;
      if (read.size() < own.size() || !std::equal(own.rbegin(), own.rend(), read.rbegin()))
        return "internal: a read misses the transaction's own append" + at(t, operation.key);
      const Versions& versions = keys_.at(operation.key);
      const std::size_t before = read.size() - own.size();
      if (before > 0) {
        const std::size_t writer = versions.writers.at(read[before - 1]);
        if (writer == t) return "internal: a read shows a later append" + at(t, operation.key);
        graph_.add(writer, t, "wr");
      }
      if (before < versions.longest.size())
        graph_.add(t, versions.writers.at(versions.longest[before]), "rw");
      else
        for (const std::size_t writer : versions.later_writers) graph_.add(t, writer, "rw");
    }
    return std::nullopt;
  }

  void order_in_time() {
    std::map<std::uint64_t, std::size_t> returns;  // position -> time point
    for (const std::size_t t : committed_) {
      if (history_[t].outcome != Outcome::applied) continue;
      const auto [point, added] = returns.try_emplace(history_[t].interval.returned);
      if (added) point->second = graph_.add_time_point();
      graph_.add(t, point->second, "time");
    }
    for (auto point = returns.begin(); point != returns.end(); ++point)
      if (point != returns.begin()) graph_.add(std::prev(point)->second, point->second, "time");
    for (const std::size_t t : committed_) {
      const auto after = returns.lower_bound(history_[t].interval.called);
      if (after != returns.begin()) graph_.add(std::prev(after)->second, t, "time");
    }
  }

  const std::vector<ListTransaction>& history_;
  std::map<std::uint32_t, Versions> keys_;
  std::set<std::size_t> committed_;  // applied, or unknown with an element that was read
  DependencyGraph graph_;
};

}  // namespace

std::optional<std::string> serializability_violation(const std::vector<ListTransaction>& history) {
  return AppendAnalysis(history).run();
}

}  // namespace ouro::consistency
