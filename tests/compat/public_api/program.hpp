// A program written against the installed headers of Ouro 0.8.0. A change that breaks it breaks
// users' programs too. Designated initializers fix the names and the order of fields.
#pragma once

#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <source_location>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

namespace public_api {

using namespace ouro;

inline void expect(bool holds, std::source_location where = std::source_location::current()) {
  if (!holds) throw std::runtime_error(where.file_name() + (":" + std::to_string(where.line())));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// Each part throws if it fails. `node` is HOST:PORT, and `security` its security directory.
void use_eventual_buckets(const sdk::Client& client);
void use_warnings(sdk::ClientOptions options);
void use_strong_buckets(const sdk::Client& client);
void use_queries(const sdk::Client& client);
void use_low_level_clients(const std::string& node, const std::string& security);
void use_files_and_lanes(const std::string& directory);
void use_engine(const std::string& directory);

}  // namespace public_api
