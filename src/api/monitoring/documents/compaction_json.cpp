#include "api/monitoring/documents/compaction_json.hpp"

#include "api/http/json_parts.hpp"

namespace ouro::api {
namespace {

const char* compaction_state(const CompactionStatus& status) {
  if (status.running) return "running";
  if (status.runs == 0) return "idle";
  return status.error.empty() ? "done" : "failed";
}

}  // namespace

std::string compaction_json(const CompactionStatus& status, std::uint64_t table_bytes) {
  return dump_json(Json{{"state", compaction_state(status)},
                        {"files", status.files},
                        {"files_done", status.files_done},
                        {"freed_bytes", status.freed_bytes},
                        {"table_bytes", table_bytes},
                        {"last_error", status.error}});
}

}  // namespace ouro::api
