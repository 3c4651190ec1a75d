#include "api/admin/index_json.hpp"

#include "api/data/query_json.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/json_reader.hpp"
#include "kv/model/index/index_schema.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

Json definition_object(const cluster::IndexDefinition& index) {
  Json object{{"name", index.name}, {"fields", index.fields}};
  if (!index.delimiter.empty()) object["delimiter"] = index.delimiter;
  if (index.unique) object["unique"] = true;
  if (!index.prefix.empty()) object["prefix"] = index.prefix;
  for (std::size_t i = 0; i < index.fields.size(); ++i)
    if (index.ignores_case(i)) object["ignore_case"].push_back(kv::path_of_field(index.fields[i]));
  return object;
}

Json status_object(const IndexStatus& index) {
  Json object = definition_object(index.definition);
  object["state"] = index.failed ? "failed" : index.ready ? "ready" : "building";
  object["percent"] = index.percent;
  object["waiting_for"] = index.waiting_for;
  object["version"] = index.definition.version;
  if (index.oversized) object["oversized"] = Json::array();
  for (const std::string& key : index.oversized_keys)
    object["oversized"].push_back(key_in_list(key));
  if (index.unchecked) object["unchecked"] = Json::array();
  for (const std::string& key : index.unchecked_keys)
    object["unchecked"].push_back(key_in_list(key));
  if (index.failed) object["duplicates"] = Json::array();
  for (const std::string& key : index.duplicates) object["duplicates"].push_back(key_in_list(key));
  if (!index.bucket.empty()) object["bucket"] = index.bucket;
  return object;
}

void read_ignore_case(JsonReader& reader, cluster::IndexDefinition& index) {
  for (const std::string& path : reader.texts("ignore_case")) {
    const auto field = std::ranges::find(index.fields, kv::path_of_field(path), kv::path_of_field);
    if (field == index.fields.end())
      return reader.fail("ignore_case names \"" + path + "\", which is not a field of the index");
    // check_index() rejects further fields.
    const auto number = static_cast<std::size_t>(field - index.fields.begin());
    if (number < cluster::IndexLimits::fields)
      index.ignore_case |= static_cast<std::uint8_t>(1U << number);
  }
}

}  // namespace

Checked<cluster::IndexDefinition> parse_index(std::string_view name, std::string_view body) {
  JsonReader reader(body);
  // So that the response to a GET can be sent back.
  for (const char* const shown : {"name", "state", "percent", "waiting_for", "version", "oversized",
                                  "unchecked", "duplicates", "bucket"})
    reader.ignore(shown);
  cluster::IndexDefinition index{std::string(name), reader.texts("fields")};
  if (reader.has("delimiter")) index.delimiter = reader.text("delimiter");
  if (reader.has("prefix")) index.prefix = reader.text("prefix");
  index.unique = reader.flag("unique");
  if (index.fields.empty())
    reader.fail(R"(fields must be an array of paths, such as ["customer","-at"])");
  if (const Status valid = kv::check_index_fields(index.fields); !valid)
    reader.fail(valid.error().message);
  if (reader.has("ignore_case")) read_ignore_case(reader, index);
  if (auto problem = reader.problem()) return *std::move(problem);
  return index;
}

std::string index_json(const IndexStatus& index) { return dump_json(status_object(index)); }

std::string indexes_json(const std::vector<IndexStatus>& indexes) {
  Json list = Json::array();
  for (const IndexStatus& index : indexes) list.push_back(status_object(index));
  return dump_json(Json{{"indexes", std::move(list)}});
}

std::string index_definitions_json(cluster::IndexDefinitions indexes) {
  Json list = Json::array();
  for (const cluster::IndexDefinition& index : indexes) list.push_back(definition_object(index));
  return dump_json(list);
}

}  // namespace ouro::api
