// The file that tells a run whether the previous one shut down with intact storage.
//
// It is created at the start and removed by such a shutdown, so a disk that has failed need not
// record anything. It holds a CrashCount.
#pragma once

#include <string>

namespace ouro::node {

inline std::string run_marker_path(const std::string& node_directory) {
  return node_directory + "/meta/RUNNING";
}

}  // namespace ouro::node
