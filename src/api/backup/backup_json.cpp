#include "api/backup/backup_json.hpp"

#include "api/admin/bucket_json.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/json_reader.hpp"
#include "api/http/text.hpp"

#include <utility>

namespace ouro::api {

std::string backup_info_json(const cluster::State& state, const cluster::View& view, WallTime now,
                             const std::vector<std::string>& unreachable) {
  return dump_json(Json{{"cluster", hex16(view.cluster())},
                        {"founding", hex16(state.founding_id)},
                        {"time_us", now},
                        {"era", state.era},
                        {"nodes", state.table.seats.size()},
                        {"feature_level", view.feature_level()},
                        {"unreachable", unreachable}});
}

std::string bucket_names_json(const kv::BucketNames& page) {
  Json document{{"buckets", page.names}, {"missed", page.missed}};
  if (!page.cursor.empty()) document["cursor"] = page.cursor;
  return dump_json(document);
}

std::string backup_bucket_json(const cluster::State& state, const std::string& name,
                               std::uint64_t generation, const BucketContents& contents) {
  Json properties = Json::parse(bucket_json(state, name));
  Json document{
      {"name", name}, {"configured", properties.at("configured")}, {"generation", generation}};
  for (const char* const read_only : {"name", "configured", "change", "warnings"})
    properties.erase(read_only);
  document["properties"] = std::move(properties);
  if (contents.empty) document["empty"] = *contents.empty;
  if (contents.bytes) document["bytes"] = *contents.bytes;
  return dump_json(document);
}

Checked<std::uint64_t> parse_era_request(std::string_view body) {
  JsonReader reader(body);
  const std::uint64_t above = reader.number("above");
  if (auto problem = reader.problem()) return *std::move(problem);
  return above;
}

}  // namespace ouro::api
