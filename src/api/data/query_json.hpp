// The JSON that queries, updates by query and the states of indexes share. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "kv/model/index/query.hpp"

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// Parses an object within the bounds of request bodies, and rejects repeated names and what is not
/// among `members`. An empty body is an empty object.
std::optional<Problem> parse_query_body(JsonTree& tree, std::string_view body,
                                        std::initializer_list<const char*> members);

void put_match(std::string& out, const kv::QueryMatch& match);
std::string match_lines(const kv::QueryPage& page);
std::string query_page_json(const kv::QueryPage& page, const kv::QueryBody& query);

/// A key as an element of a list: itself or, if it is not UTF-8, "base64:" and its encoding.
std::string key_in_list(const std::string& key);

}  // namespace ouro::api
