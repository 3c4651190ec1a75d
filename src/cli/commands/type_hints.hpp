// Hints that lead from an operation that a bucket's type lacks to the right command.
#pragma once

#include "client/client.hpp"

#include <string>
#include <string_view>

namespace ouro::cli {

/// The type of the bucket that a response about keys is from: "value" unless it names another.
std::string bucket_type_of(const client::Answer& answer);

/// The command that gives `bucket` the type.
std::string set_type_command(const std::string& bucket, std::string_view type);

/// Names the commands that change `key` in a bucket of `type`. Empty for "value".
std::string type_hint(std::string_view type, const std::string& bucket, const std::string& key);

}  // namespace ouro::cli
