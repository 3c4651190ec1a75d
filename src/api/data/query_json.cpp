#include "api/data/query_json.hpp"

#include "api/http/json_body.hpp"
#include "api/http/json_text.hpp"
#include "base/base64.hpp"
#include "base/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace ouro::api {

std::optional<Problem> parse_query_body(JsonTree& tree, std::string_view body,
                                        std::initializer_list<const char*> members) {
  constexpr std::size_t values_max = 2'000 + kv::query_in_values_max;
  if (body.empty()) body = "{}";
  if (!tree.parse(body, {.values_max = values_max}) || !tree.is_object(JsonTree::root)) {
    // Faults that all routes reject get their usual message.
    const Problem strict(400, "bad_body", tree.problem());
    return parse_json_body(tree, body, {values_max}).value_or(strict);
  }
  std::optional<Problem> problem;
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node member) {
    const std::string name = tree.name(member);
    if (!problem && std::find(members.begin(), members.end(), name) == members.end())
      problem = Problem(400, "bad_body",
                        fmt::format("unknown field {}; valid fields: {}", quoted_start(name),
                                    fmt::join(members, ", ")));
  });
  return problem;
}

void put_match(std::string& out, const kv::QueryMatch& match) {
  const std::size_t begin = out.size();
  put_json_bytes(out, "key", match.key);
  out[begin] = '{';  // instead of the comma
  put_json_name(out, "etag");
  put_json_text(out, match.etag);
  if (match.siblings > 1) out.append(R"(,"siblings":)").append(std::to_string(match.siblings));
  out.append(R"(,"document":)").append(match.document).append("}");
}

std::string match_lines(const kv::QueryPage& page) {
  std::string lines;
  for (const kv::QueryMatch& match : page.items) {
    put_match(lines, match);
    lines += '\n';
  }
  return lines;
}

std::string query_page_json(const kv::QueryPage& page, const kv::QueryBody& query) {
  std::string out = query.aggregation ? query.aggregation->json(page.totals) : R"({"items":[)";
  for (const kv::QueryMatch& match : page.items) {
    if (&match != page.items.data()) out += ',';
    put_match(out, match);
  }
  if (query.aggregation)
    out.pop_back();  // more members follow
  else
    out += ']';
  out += page.cursor.empty() ? R"(,"more":false)" : R"(,"more":true)";
  if (!page.cursor.empty()) put_json_bytes(out, "cursor", page.cursor);
  out.append(R"(,"examined":)").append(std::to_string(page.examined)).append("}\n");
  return out;
}

std::string key_in_list(const std::string& key) {
  return is_utf8(key) ? key : "base64:" + encode_base64(key, Base64::standard);
}

}  // namespace ouro::api
