// The JSON of sets: the body of a PATCH, and the bodies of reads.
#pragma once

#include "api/http/problem.hpp"
#include "kv/sets.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// Reads {"add":[...],"remove":[...]} into `update`; both lists are optional. Problems: bad_body,
/// and value_too_large (413) for more than kv::set_update_members_max members.
std::optional<Problem> read_set_patch(std::string_view body, kv::SetUpdate& update);

/// {"members":["a"],"more":false,"cursor":""}
std::string set_page_json(const kv::Members& page);

/// {"member":"a"}
std::string set_member_json(std::string_view member);

}  // namespace ouro::api
