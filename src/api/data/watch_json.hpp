// Changes of a bucket as server-sent events and as JSON.
#pragma once

#include "kv/feed/watcher.hpp"

#include <string>

namespace ouro::api {

/// For each event "event: put|delete" and its data; "resync" and "end" where there is one.
std::string changes_events(const kv::Changes& changes);

/// "event: cursor", which is its own id: a browser that reconnects sends it by itself.
std::string cursor_event(const std::string& cursor);

/// {"events":[{"event":"put"|"delete","key",...}],"resync":false,"ended"?,"cursor"}
std::string changes_json(const kv::Changes& changes, const std::string& cursor);

}  // namespace ouro::api
