// Reads all members of a set, page by page.
#pragma once

#include "cli/commands/command_set.hpp"

#include <ouro/sdk/pager.hpp>

#include <functional>
#include <string>

namespace ouro::cli {

/// `target` with one more query parameter.
std::string with_query_parameter(std::string target, const char* name, const std::string& value);

/// `first_target` is that of the set's key. Calls `each` for every member in byte order, until it
/// returns false. Returns the last response, which is a failure if the set does not exist or a page
/// could not be read, and has the code wrong_type if the bucket holds no sets. Reports nothing.
/// `pager` is new, and afterwards tells which nodes were missed.
Result<client::Answer> for_each_member(client::Client& client, const Reach& reach,
                                       const std::string& first_target, sdk::Pager& pager,
                                       const std::function<bool(const std::string&)>& each);

}  // namespace ouro::cli
