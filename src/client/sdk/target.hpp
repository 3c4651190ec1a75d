// Request targets that reach the intended bucket and key through any proxy.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::sdk {

/// "/v1/ROUTE/BUCKET"
std::string bucket_path(std::string_view route, std::string_view bucket);

/// "/v1/ROUTE/BUCKET/?key=KEY". In the query, no proxy resolves a key's dots or merges its slashes.
std::string key_path(std::string_view route, std::string_view bucket, std::string_view key);

/// Appends a query parameter, unless its value is empty.
void add_parameter(std::string& target, std::string_view parameter, std::string_view value);

/// What decides the best node for a request.
struct Route {
  enum class Kind : std::uint8_t {
    none,    ///< A read of the metadata, which is not routed.
    change,  ///< A change of the metadata, which is not routed either.
    spread,  ///< The members take turns.
    pinned,  ///< Any member, but the same one each time.
    read,
    write,
  };

  Kind kind = Kind::none;
  std::string bucket{};  ///< As the path spells it.
  std::string key{};     ///< Empty for leases and locks.

  bool has_key() const { return kind == Kind::read || kind == Kind::write; }
};

/// The route of a target that the functions above have built. A transaction goes by `body_key`.
Route route_of(std::string_view method, std::string_view target, std::string_view body_key = {});

}  // namespace ouro::sdk
