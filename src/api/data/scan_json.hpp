// Lists of keys as JSON.
#pragma once

#include "api/http/problem.hpp"
#include "kv/scan/lister.hpp"

#include <string>

namespace ouro::api {

/// {"items":[...],"more","cursor"?,"scan":"partition"|"cluster","order":"key"|"token","partial"?}
std::string listing_json(const kv::Listing& listing, bool values);

/// A line for each item, which is an object as in listing_json().
std::string listing_lines(const kv::Listing& listing, bool values);

/// The last line where a limit ended the list before its end: {"more":true,"cursor"}
std::string more_line(const std::string& cursor);

/// After the items of a page for which too few replicas answered: {"partial":true}
std::string partial_line();

/// The last line where a list breaks off, before the body is cut: {"problem":{"code","detail",
/// "retryable","cursor"?}}
std::string problem_line(const Problem& problem, const std::string& cursor);

}  // namespace ouro::api
