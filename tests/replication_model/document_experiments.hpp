// The experiments on retried and renewed documents, and on the archive (rules R23 to R25).
#pragma once

#include "region_search.hpp"

namespace ouro::replication_model::documents {

/// For each rule, the experiment with the stated form and those with weakened ones.
const regions::Experiments& all_experiments();

/// The part of them that is about R25.
regions::Experiments archive_experiments();

}  // namespace ouro::replication_model::documents
