// Serves this node's part of GET /v1/buckets/{bucket}/size.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "base/lane.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/hints/hint_reader.hpp"
#include "runtime/clock.hpp"

namespace ouro::node {

class StrongLoops;

/// All references outlive the documents.
struct BucketSizeSources {
  engine::Db& db;
  Lane& lane;
  Clock& clock;  ///< Of the documents' loop.
  const cluster::Metadata& metadata;
  NodeId self;
  const StrongLoops& shards;
  const kv::HintReader& hints;
};

/// An eventually consistent bucket is measured on request, and the result is cached. While two
/// others are being measured, the document is the cached one or empty. For a strong bucket it has
/// the last measurements of the shards that this node leads.
void provide_bucket_sizes(api::NodeDocuments& documents, const BucketSizeSources& sources);

}  // namespace ouro::node
