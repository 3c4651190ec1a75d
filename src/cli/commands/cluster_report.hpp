// What do the `cluster` commands tell people?
//
// Pure: the JSON of a node in, text out. Error corruption if it is not what a node answers.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::cli {

/// The JSON of /v1/cluster as tables: members, the metadata group, what is staged, what runs.
Result<std::string> cluster_text(std::string_view json);
/// The cluster document with a "version" field in each member whose version the overview reports,
/// and with the overview's links between regions.
Result<std::string> with_versions(std::string_view json, std::string_view overview_json);

/// The same, only which nodes wait to join, and how another one would.
Result<std::string> joiners_text(std::string_view json);

/// The JSON of /v1/cluster/plan, and how to begin it.
Result<std::string> plan_text(std::string_view json);
/// The same of a plan for a cluster that is only imagined, which nobody can begin.
Result<std::string> imagined_text(std::string_view json);

/// The line of an answer that says what was done.
Result<std::string> applied_text(std::string_view json);

/// What a dry run of /v1/cluster/double says.
Result<std::string> doubling_text(std::string_view json);

/// How far the running change is, in one line of the JSON of /v1/cluster.
struct ChangeProgress {
  bool runs = false;
  std::string line;
};
Result<ChangeProgress> change_progress(std::string_view json);

/// How the change with this id has ended, from the JSON of /v1/cluster. `pending`: it is running,
/// or the node has not learned of it yet.
enum class ChangeResult : std::uint8_t { pending, completed, rolled_back, partial, unknown };
Result<ChangeResult> change_result(std::string_view json, std::uint64_t id);

/// The arcs, bytes and time that remain, from the JSON of /v1/transfers, without a newline. Empty
/// if no arc remains to be copied.
Result<std::string> remaining_text(std::string_view json);

/// What keeps nodes from fetching the arcs that come to them, a line for each node and problem, of
/// the JSON of /v1/transfers/incoming. Empty: nothing does.
Result<std::string> obstacles_text(std::string_view json);

/// A table of the `shard_moves` in a document, after an empty line. Empty if there are none.
Result<std::string> shard_moves_text(std::string_view json);

}  // namespace ouro::cli
