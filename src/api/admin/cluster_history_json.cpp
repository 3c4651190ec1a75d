#include "api/admin/cluster_history_json.hpp"

#include "runtime/time_text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace ouro::api {
namespace {

constexpr std::size_t audit_shown = 30;

Json ended_changes_entry(const cluster::State& state) {
  constexpr std::array outcomes{"completed", "rolled_back", "partial"};
  Json list = Json::array();
  for (const cluster::EndedChange& change : state.ended_changes)
    list.push_back({{"began", change.began},
                    {"ended", change.ended},
                    {"outcome", outcomes.at(static_cast<std::size_t>(change.outcome))}});
  return list;
}

Json audit_entry(const cluster::State& state) {
  Json list = Json::array();
  const std::size_t skipped = state.audit.size() - std::min(state.audit.size(), audit_shown);
  for (std::size_t i = skipped; i < state.audit.size(); ++i) {
    const cluster::AuditEntry& entry = state.audit[i];
    list.push_back({{"epoch", entry.epoch},
                    {"what", entry.what},
                    {"who", entry.origin.who},
                    {"at", rfc3339(entry.origin.wall_us)}});
  }
  return list;
}

}  // namespace

void add_history(Json& document, const cluster::State& state) {
  document["audit"] = audit_entry(state);
  document["audit_truncated"] = state.audit.size() > audit_shown;
  document["ended_changes"] = ended_changes_entry(state);
}

}  // namespace ouro::api
