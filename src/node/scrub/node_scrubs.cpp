#include "node/scrub/node_scrubs.hpp"

#include "base/feature.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"

#include <string_view>

namespace ouro::node {
namespace {

Scrub::Parts scrub_parts(std::string name, kv::ScrubTarget& target, const NodeScrubs::Parts& node,
                         const ScrubTimes& times) {
  return {std::move(name), target, node.loop, *node.storage.meta, system_table, times};
}

void apply_scrub_action(Scrub& scrub, std::string_view action) {
  if (action == "start") scrub.start_round();
  if (action == "pause" || action == "resume") scrub.set_paused(action == "pause");
}

}  // namespace

NodeScrubs::NodeScrubs(const Parts& parts, const NodeConfig& config)
    : loop_(parts.loop),
      files_({{{"data", *parts.storage.data}, {"meta", *parts.storage.meta}},
              *parts.storage.scrub_lane,
              parts.turn,
              config.scrub_bytes_per_second}),
      arcs_(parts.homes, parts.metadata, config.scrub.between_arcs),
      disk_(scrub_parts("disk_scrub", files_, parts, config.scrub)),
      replicas_(scrub_parts("replica_scrub", arcs_, parts, config.scrub)) {}

void NodeScrubs::provide(api::NodeDocuments& documents) {
  documents.provide("scrub", [this](const api::DocumentRequest&) {
    return on_executor(loop_.executor(), control("", ""));
  });
  documents.provide(api::scrub_control_document, [this](const api::DocumentRequest& request) {
    return on_executor(loop_.executor(),
                       control(request.parameter("action"), request.parameter("kind")));
  });
}

void NodeScrubs::start() {
  disk_.start();
  replicas_.start();
}

void NodeScrubs::change(const NodeConfig& config) {
  files_.set_rate(config.scrub_bytes_per_second);
  disk_.set_period(config.scrub.period);
  replicas_.set_period(config.scrub.period);
}

Task<void> NodeScrubs::close() {
  replicas_.stop();
  co_await disk_.close();
  co_await arcs_.interrupt();
  co_await replicas_.close();
}

Task<std::string> NodeScrubs::control(std::string action, std::string kind) {
  if (kind.empty() || kind == api::disk_scrub_kind) apply_scrub_action(disk_, action);
  if (kind.empty() || kind == api::replica_scrub_kind) apply_scrub_action(replicas_, action);
  co_return api::scrub_json(disk_.status(), replicas_.status());
}

}  // namespace ouro::node
