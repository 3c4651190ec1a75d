#include "kv/feed/arc_survey.hpp"

#include "kv/feed/agreement.hpp"
#include "kv/feed/change_reader.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

Task<std::optional<SurveyedArcs>> survey_arcs(FeedContext& context,
                                              std::shared_ptr<const cluster::View> view,
                                              unsigned family, std::vector<ring::Arc> arcs) {
  ChangesOrder order;
  order.n = family;
  order.clocks_only = true;
  for (const ring::Arc arc : arcs) order.arcs.push_back({arc, {}});
  NewsByArc news = co_await ask_replicas(context, view, std::move(order));
  SurveyedArcs surveyed;
  for (const ring::Arc arc : arcs) {
    std::vector<DotSet> seen;
    for (ArcNews& answer : news[arc]) seen.push_back(std::move(answer.seen));
    const cluster::QuorumList quorum = watch_quorum(*view, arc, family, context.with.self);
    if (seen.empty() || seen.size() < quorum.votes) co_return std::nullopt;
    const std::size_t silent = quorum.replicas.size() - seen.size();
    const std::size_t needed = quorum.votes - std::min<std::size_t>(silent, quorum.votes - 1);
    surveyed[arc] = {in_at_least(seen, 1), in_at_least(seen, needed)};
  }
  co_return surveyed;
}

}  // namespace ouro::kv
