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
  std::vector<LogTail::Line> newest = log.newest(std::size_t{count} + 1, least);
  const bool truncated = newest.size() > count;
  if (truncated) newest.erase(newest.begin());
  for (LogTail::Line& line : newest)
    lines.push_back({{"number", line.number},
                     {"at", rfc3339(line.at)},
                     {"level", log_levels[static_cast<std::size_t>(line.level)]},
                     {"text", std::move(line.text)}});
  return dump_json(Json{{"lines", std::move(lines)}, {"truncated", truncated}});
}

}  // namespace ouro::api
