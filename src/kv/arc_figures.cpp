#include "kv/arc_figures.hpp"

#include "runtime/on_lane.hpp"
#include "runtime/reply.hpp"

#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// Rows of hints that are read for each node that something waits for.
constexpr std::size_t hints_sample = 1 << 16;

Task<std::vector<ArcLoad::Rate>> rates_of(ArcSurvey::Load load) {
  co_return load.load->rates(load.loop->clock().now());
}

Task<ArcSizes::Latest> latest(ArcSizes& sizes) { co_return sizes.latest(); }

// Loops may have heard at different times that the arcs were doubled.
void add_rates(ArcFigures& figures, const std::vector<ArcLoad::Rate>& rates,
               std::uint32_t arc_count) {
  if (rates.size() != arc_count) return;
  for (ring::Arc arc = 0; arc < arc_count; ++arc) {
    if (rates[arc].reads == 0 && rates[arc].writes == 0) continue;
    ArcFigures::Replica& replica = figures.arcs[arc];
    replica.reads += rates[arc].reads;
    replica.writes += rates[arc].writes;
  }
}

}  // namespace

Task<ArcFigures> ArcSurvey::look() const {
  ArcFigures figures;
  const std::uint32_t arc_count = parts_.metadata.view()->ring().arc_count();
  for (const Load& load : parts_.loads) {
    auto asking = on_executor(load.loop->executor(), rates_of(load));
    const std::vector<ArcLoad::Rate> rates = co_await std::move(asking);
    add_rates(figures, rates, arc_count);
  }
  auto count = [&db = parts_.db, arc_count] { return hints_by_arc(db, arc_count, hints_sample); };
  auto counting = on_lane<HintsByArc>(parts_.lane, std::move(count));
  Result<HintsByArc> hints = co_await std::move(counting);
  if (hints) figures.hints = std::move(*hints);  // else the disk fails, and says so elsewhere
  auto measuring = on_executor(parts_.loop.executor(), latest(parts_.sizes));
  const ArcSizes::Latest sizes = co_await std::move(measuring);
  figures.measured = sizes.measurement.has_value();
  figures.measuring = sizes.outdated;
  figures.table_bytes = parts_.db.stats().table_bytes;
  if (!sizes.measurement) co_return figures;
  figures.largest_arc_bucket = sizes.measurement->largest_arc_bucket;
  for (const auto& [arc, bytes] : sizes.measurement->bytes)
    if (arc.arc_count() == arc_count) figures.arcs[arc.arc].bytes += bytes;
  co_return figures;
}

}  // namespace ouro::kv
