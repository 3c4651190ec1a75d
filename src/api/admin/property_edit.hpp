// The two ways in which a request changes the properties of a bucket or a user.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::api {

/// `patch` is a JSON merge patch (RFC 7396), in which null resets a property.
enum class EditMethod : std::uint8_t { put, patch };

/// The properties that a request leads to.
template <class Properties>
struct Edited {
  Properties properties{};
  std::vector<std::string> warnings{};  ///< About the limits that it lifts by omitting them.
};

}  // namespace ouro::api
