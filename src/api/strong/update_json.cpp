#include "api/strong/update_json.hpp"

#include "api/data/query_json.hpp"
#include "api/http/json_body.hpp"
#include "api/http/json_text.hpp"
#include "api/strong/request_json.hpp"
#include "base/text.hpp"

#include <utility>

namespace ouro::api {

Checked<UpdateRequest> parse_update(std::string_view body) {
  JsonTree tree;
  if (auto problem =
          parse_query_body(tree, body, {"where", "prefix", "reverse", "limit", "patch", "delete"}))
    return *std::move(problem);
  const auto member = [&tree](std::string_view name, std::string_view absent) {
    const auto node = tree.member(JsonTree::root, name);
    return std::string(node ? tree.text(*node) : absent);
  };

  UpdateRequest request;
  std::string patch = member("patch", "");
  if (member("delete", "false") != (patch.empty() ? "true" : "false"))
    return Problem(400, "bad_body", R"(an update needs either "patch":{...} or "delete":true)");
  if (!patch.empty()) {
    if (auto problem = problem_with_patch(patch)) return *std::move(problem);
    if (auto problem = problem_with_operator(patch)) return *std::move(problem);
    request.patch = SharedBytes(std::move(patch));
  }
  request.limit = parse_integer<std::size_t>(member("limit", "1")).value_or(0);
  if (request.limit < 1 || request.limit > update_limit_max)
    return Problem(400, "bad_body",
                   "limit must be a number from 1 to " + std::to_string(update_limit_max));

  std::string query = R"({"fields":[])";
  for (const char* const name : {"where", "prefix", "reverse"}) {
    const std::string value = member(name, "");
    if (!value.empty()) put_json_name(query, name);
    query += value;
  }
  kv::Outcome<kv::QueryBody> candidates = kv::parse_query(query + '}');
  if (!candidates) return problem_of(candidates.error());
  request.candidates = std::make_shared<const kv::QueryBody>(*std::move(candidates));
  request.where = SharedBytes(member("where", "{}"));
  return request;
}

std::string update_result_json(const UpdateResult& result) {
  std::string out = R"({"items":[)";
  for (const kv::QueryMatch& item : result.items) {
    if (out.back() != '[') out += ',';
    put_match(out, item);
  }
  out += R"(],"unknown":[)";
  for (const std::string& key : result.unknown) {
    if (out.back() != '[') out += ',';
    put_json_text(out, key_in_list(key));
  }
  out += result.more ? R"(],"more":true)" : R"(],"more":false)";
  if (result.stopped) {
    out.append(R"(,"stopped":{"status":)").append(std::to_string(result.stopped->status));
    put_json_bytes(out, "code", result.stopped->code);
    put_json_name(out, "detail");
    put_json_text(out, result.stopped->detail);
    out += '}';
  }
  out += "}\n";
  return out;
}

}  // namespace ouro::api
