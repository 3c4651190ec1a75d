// Changes of a bucket as server-sent events and as JSON.
#pragma once

#include "api/http/problem.hpp"
#include "api/http/respond.hpp"
#include "kv/feed/watcher.hpp"

#include <optional>
#include <string>
#include <vector>

namespace ouro::api {

struct WatchEvent {
  kv::ChangeEvent state;  ///< An empty context is left out.
  std::string id{};       ///< Unless empty, a cursor that resumes after this event.
};

/// What a watch reports at one time.
struct ChangeBatch {
  std::vector<WatchEvent> events;
  bool resync = false;  ///< As in kv::Changes.
  std::string ended;    ///< Unless empty, why the watch cannot continue on any node.
  /// Why the watch cannot continue here. If `ended` is set too, a stream reports that and a long
  /// poll reports this.
  std::optional<Problem> problem;
  bool listed = false;    ///< As in kv::Changes.
  WallTime resolved = 0;  ///< As in kv::Changes.
  WallTime clock = 0;     ///< In a strong bucket, the highest clock of the cursor's positions.
};

/// For each event "event: put|delete" and its data; "resync", "listed", "resolved" and "end" where
/// there is one.
std::string changes_events(const ChangeBatch& changes);

/// "event: cursor", which is its own id: a browser that reconnects sends it by itself.
std::string cursor_event(const std::string& cursor);

/// "event: error", whose data is the body that a response with this problem would have.
std::string error_event(const Problem& problem, const Asked& asked);

/// {"events":[{"event":"put"|"delete","key",...}],"resync":false,"ended"?,"cursor"}
std::string changes_json(const ChangeBatch& changes, const std::string& cursor);

}  // namespace ouro::api
