#include "api/monitoring/documents/scrub_json.hpp"

#include "api/http/json_parts.hpp"
#include "runtime/time_text.hpp"

namespace ouro::api {
namespace {

Json scrub_entry(std::string_view kind, const ScrubStatus& status) {
  const auto time = [](WallTime at) { return at != 0 ? Json(rfc3339(at)) : Json(); };
  return {{"kind", kind},
          {"state", status.state},
          {"last_started", time(status.last_started)},
          {"last_finished", time(status.last_finished)},
          {"next_start", time(status.next_start)},
          {"findings", status.findings},
          {"skipped", status.skipped}};
}

}  // namespace

std::string scrub_json(const ScrubStatus& disk, const ScrubStatus& replicas) {
  const Json scrubs =
      Json::array({scrub_entry(disk_scrub_kind, disk), scrub_entry(replica_scrub_kind, replicas)});
  return dump_json(Json{{"scrubs", scrubs}});
}

}  // namespace ouro::api
