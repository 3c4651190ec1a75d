#include "api/monitoring/vitals/clock_watch.hpp"

#include "runtime/coroutine.hpp"

#include <utility>
#include <vector>

namespace ouro::api {
namespace {

Task<std::string> tell_nothing() { co_return "{}"; }

}  // namespace

ClockWatch::ClockWatch(NodeDocuments& documents) : documents_(documents) {
  offsets_.publish(std::make_shared<const ClockOffsets>());
  documents.provide("clock", [](const DocumentRequest&) { return tell_nothing(); });
}

Task<void> ClockWatch::look() {
  DocumentRequest request{"clock"};
  const std::vector<NodeDocument> clocks = co_await documents_.of_all(std::move(request));
  ClockOffsets offsets;
  for (const NodeDocument& clock : clocks)
    if (clock.error.empty()) offsets.emplace(clock.node, clock.clock_ahead);
  offsets_.publish(std::make_shared<const ClockOffsets>(std::move(offsets)));
}

}  // namespace ouro::api
