// The JSON that queries, updates by query and the states of indexes share. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "kv/model/index/query.hpp"

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// The parser of queries keeps numbers exact, but lacks the bounds of all other request bodies.
/// This applies them, and rejects what is not among `members`.
std::optional<Problem> problem_with_query_json(std::string_view body,
                                               std::initializer_list<const char*> members);

void put_match(std::string& out, const kv::QueryMatch& match);
std::string match_lines(const kv::QueryPage& page);
std::string query_page_json(const kv::QueryPage& page, const kv::QueryBody& query);

/// A key as an element of a list: itself or, if it is not UTF-8, "base64:" and its encoding.
std::string key_in_list(const std::string& key);

}  // namespace ouro::api
