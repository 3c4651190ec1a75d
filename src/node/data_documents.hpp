// The node documents about replicated data and liveness that describe the whole node.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "cluster/administration.hpp"
#include "kv/arc_figures.hpp"
#include "kv/repair/desk.hpp"
#include "node/control.hpp"

namespace ouro::node {

class StrongLoops;

/// All references outlive the documents.
struct DataDocumentSources {
  Loop& control_loop;
  const Control& control;
  cluster::Administration& administration;
  kv::RepairDesk& repair;
  kv::ArcSurvey& arcs;
  const StrongLoops& shards;
};

/// Serves "anti-entropy", "incoming", "arcs", "sightings" and "log".
void provide_data_documents(api::NodeDocuments& documents, const DataDocumentSources& sources);

}  // namespace ouro::node
