#include "node/data_documents.hpp"

#include "api/admin/liveness_json.hpp"
#include "api/admin/repair_json.hpp"
#include "api/monitoring/documents/arcs_json.hpp"
#include "api/monitoring/documents/log_json.hpp"
#include "node/strong/strong_loops.hpp"
#include "runtime/reply.hpp"

#include <string>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

Task<std::string> log_document(api::DocumentRequest request) {
  co_return api::log_json(process_log(), request);
}

Task<std::string> incoming_document(DataDocumentSources from) {
  const std::vector<cluster::IncomingArc> incoming = co_await from.administration.incoming();
  co_return api::incoming_json(*from.administration.state(), incoming, from.shards.report());
}

Task<std::string> arcs_document(DataDocumentSources from) {
  const kv::ArcFigures figures = co_await from.arcs.look();
  co_return api::arcs_json(figures, *from.control.metadata().view());
}

// On the control loop.
Task<std::string> sightings_document(DataDocumentSources from, std::string only) {
  api::ClusterLook look;
  look.state = from.control.metadata().state();
  look.now = from.control_loop.clock().now();
  look.wall = from.control_loop.clock().wall();
  co_return api::sightings_json(look, from.control.sightings(), only);
}

Task<std::string> anti_entropy_document(DataDocumentSources from, bool all_arcs) {
  const kv::RepairStatus status = co_await from.repair.status(all_arcs);
  co_return api::anti_entropy_json(status, *from.control.metadata().view());
}

}  // namespace

void provide_data_documents(api::NodeDocuments& documents, const DataDocumentSources& sources) {
  documents.provide("anti-entropy", [sources](const api::DocumentRequest& request) {
    return anti_entropy_document(sources, request.parameter("arcs") == "all");
  });
  documents.provide("incoming",
                    [sources](const api::DocumentRequest&) { return incoming_document(sources); });
  documents.provide("arcs",
                    [sources](const api::DocumentRequest&) { return arcs_document(sources); });
  documents.provide("sightings", [sources](const api::DocumentRequest& request) {
    return on_executor(sources.control_loop.executor(),
                       sightings_document(sources, request.parameter("of")));
  });
  documents.provide("log", log_document);
}

}  // namespace ouro::node
