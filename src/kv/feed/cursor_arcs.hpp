// The compact encoding of the arc clocks in a watch cursor of version 2.
//
// Clocks are written actor by actor instead of arc by arc. The counters of one actor are similar in
// all arcs, and a closed boot is identical in all of them, so deltas and run lengths remove most of
// the bytes. The layout is described with the other formats in the documentation.
#pragma once

#include "base/coding.hpp"
#include "kv/feed/feed_cursor.hpp"

#include <cstddef>
#include <string>

namespace ouro::kv {

/// Appends `arcs`, which need not be adjacent.
void put_cursor_arcs(std::string& out, const CursorArcs& arcs);

/// Reads what put_cursor_arcs() wrote. Returns false if the bytes are malformed or expand to more
/// than `interval_limit` intervals.
bool read_cursor_arcs(Reader& reader, std::size_t interval_limit, CursorArcs& arcs);

}  // namespace ouro::kv
