// Reads which writes a majority of each arc's replicas may have.
#pragma once

#include "kv/feed/feed_context.hpp"
#include "kv/model/dot_set.hpp"

#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace ouro::kv {

struct SurveyedArc {
  DotSet anywhere;  ///< The writes that some replica which responded has.
  /// Those that a majority has, if the replicas that did not respond have them all.
  DotSet possibly_agreed;
};
using SurveyedArcs = std::map<ring::Arc, SurveyedArc>;

/// Nothing unless a majority of each arc responds.
Task<std::optional<SurveyedArcs>> survey_arcs(FeedContext& context,
                                              std::shared_ptr<const cluster::View> view,
                                              unsigned family, std::vector<ring::Arc> arcs);

}  // namespace ouro::kv
