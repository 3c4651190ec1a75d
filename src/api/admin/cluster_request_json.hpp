// What does an operator ask for with a JSON body?
//
// Pure. Members that are unknown are refused: a misspelt one that is ignored could cost data.
#pragma once

#include "api/http/problem.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace ouro::api {

/// Bodies of these requests are at most that long.
constexpr std::uint64_t operator_body_max = std::uint64_t{64} << 10;

/// {"action":"leave|replace|weight|zone|unstage|lost","node":…} with "with" (replace), "weight",
/// "zone", and for lost "nodes" in place of "node" and "accept_data_loss"; or
/// {"action":"feature_level","level":…}, {"action":"rename_region","region":…,"name":…} or
/// {"action":"lost","region":…,"accept_data_loss":…}. Problems: bad_body (400), unknown_node and
/// unknown_region (404).
Checked<cluster::CommandBody> parse_stage(std::string_view body, const cluster::State& state);

/// {"plan":"<hash>"}. Problem: bad_body.
Checked<std::uint64_t> parse_commit(std::string_view body);

/// {"change":id}, or nothing: the change that runs. Problems: bad_body; no_change (409).
Checked<cluster::CommandBody> parse_abort(std::string_view body, const cluster::State& state);

/// How many arcs there shall be: twice as many, unless the body says otherwise.
struct Doubling {
  cluster::DoubleArcs command;
  bool dry_run = false;
};
Checked<Doubling> parse_doubling(std::string_view body, const cluster::State& state);

/// Nodes that are down, a change, or the loss of a region.
struct WhatIf {
  std::set<NodeId> down;
  std::vector<cluster::Seat> join;
  std::vector<std::string> join_regions;  ///< Of each seat; may be new. Empty: the first.
  std::vector<NodeId> leave;
  std::optional<cluster::RegionId> lost_region;
};
Checked<WhatIf> parse_what_if(std::string_view body, const cluster::State& state);

/// {"arc":number}, or nothing: all. Problem: bad_body.
Checked<std::optional<ring::Arc>> parse_arc(std::string_view body, std::uint32_t arc_count);

/// The nodes that a takeover of the metadata does without. It must accept the loss of data.
Checked<cluster::ForgetLost> parse_takeover(std::string_view body, const cluster::State& state);

/// {"nodes": [NAME, ...]}
Checked<cluster::CommandBody> parse_retire(std::string_view body, const cluster::State& state);

}  // namespace ouro::api
