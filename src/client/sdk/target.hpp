// Request targets that reach the intended bucket and key through any proxy.
#pragma once

#include <string>
#include <string_view>

namespace ouro::sdk {

/// "/v1/ROUTE/BUCKET"
std::string bucket_path(std::string_view route, std::string_view bucket);

/// "/v1/ROUTE/BUCKET/?key=KEY". In the query, no proxy resolves a key's dots or merges its slashes.
std::string key_path(std::string_view route, std::string_view bucket, std::string_view key);

/// Appends a query parameter, unless its value is empty.
void add_parameter(std::string& target, std::string_view parameter, std::string_view value);

}  // namespace ouro::sdk
