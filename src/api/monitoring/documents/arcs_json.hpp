// What does a node say about each of its arcs?
//
// Pure.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/arc_figures.hpp"

#include <string>

namespace ouro::api {

/// The document "arcs": {"arcs","reads","writes","bytes"}, columns with an entry for each arc in
/// which the node has or does anything (reads and writes a second; bytes null until they are
/// measured), and "hints": [{"node","arcs","hints"}], what it keeps for others.
std::string arcs_json(const kv::ArcFigures& figures, const cluster::View& view);

}  // namespace ouro::api
