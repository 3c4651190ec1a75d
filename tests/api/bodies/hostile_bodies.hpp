// Generates wide, deep and repetitive request bodies from a schema of the OpenAPI description.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace ouro::api {

struct HostileBody {
  std::string name;
  /// Returns a body of nearly that many bytes, and no more.
  std::function<std::string(std::size_t)> make;
  /// One token fills the body. The JSON library holds several copies of it.
  bool one_token = false;
};

/// Each shape, in each object and array of `schema`. References are resolved in `contract`.
std::vector<HostileBody> hostile_bodies(const nlohmann::json& contract,
                                        const nlohmann::json& schema);

/// As many copies of `text` as fit into `size` bytes.
std::string repeated(const std::string& text, std::size_t size);

}  // namespace ouro::api
