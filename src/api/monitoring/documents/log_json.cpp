#include "api/monitoring/documents/log_json.hpp"

#include "api/http/json_parts.hpp"

#include <utility>

namespace ouro::api {
namespace {

constexpr unsigned lines_wanted = 200;

}  // namespace

std::string log_json(const LogTail& log, const DocumentRequest& request) {
  const unsigned count = parse_number(request.parameter("lines")).value_or(lines_wanted);
  const LogLevel least = log_level(request.parameter("level")).value_or(LogLevel::trace);
  Json lines = Json::array();
  for (LogTail::Line& line : log.newest(count, least))
    lines.push_back({{"number", line.number},
                     {"at", rfc3339(line.at)},
                     {"level", log_levels[static_cast<std::size_t>(line.level)]},
                     {"text", std::move(line.text)}});
  return dump_json(Json{{"lines", std::move(lines)}});
}

}  // namespace ouro::api
