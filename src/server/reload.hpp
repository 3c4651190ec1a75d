// What becomes of a configuration that is read again while a node runs?
//
// Pure.
#pragma once

#include "server/config.hpp"

#include <string>
#include <vector>

namespace ouro::server {

struct Reload {
  struct Change {
    std::string name, from, to;
  };
  std::vector<Change> changed;
  std::vector<std::string> restart;  ///< What differs too, and waits for a restart.
  std::string error;                 ///< Why nothing was changed; empty: it could be read.
};

/// Takes from `read` into `running` what may change (Setting::live).
Reload take_over(Config& running, const Config& read);

/// {"changed":[{"name","from","to"}],"restart":[…],"error"}
std::string reload_json(const Reload& reload);

/// The same for the log: "log_level=debug restart=loops,memory_mib"
std::string reload_text(const Reload& reload);

}  // namespace ouro::server
