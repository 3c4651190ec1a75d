// The parts of reports that concern regions.
//
// Pure. Each function throws Json::exception for a malformed document, and returns the empty string
// for a document of a cluster without regions.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

/// A node may take a minute to compute a plan.
constexpr unsigned region_plan_timeout_ms = 62'000;

/// Inserts the column REGION before the heading `before`. `nodes` has an entry for each other row.
void add_region_column(std::vector<std::vector<std::string>>& rows, const Json& nodes,
                       const std::string& before);

/// Tables of the `regions` and `region_links` of a document, each after an empty line.
std::string region_tables(const Json& document);

/// "replication lag between regions: us to eu 0.4 s, eu to us 0.3 s", from /v1/overview.
std::string lag_summary(const Json& overview);

/// "eu:3,us:3 scope=local in eu": which buckets and requests a quorum or an outage concerns.
std::string quorum_place(const Json& entry);

/// What a plan copies between regions, and which region then holds the metadata majority.
std::string region_plan_lines(const Json& plan);

/// The response to a dry run that changes a bucket's regions.
std::string layout_plan_text(const Json& plan);

/// What declaring a region lost destroys. `loss` is from /v1/ring/what-if; `overview` may be null.
std::string region_loss_text(const Json& loss, const Json& overview);

}  // namespace ouro::cli
